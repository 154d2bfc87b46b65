//! What `hactl` does only for MySQL and MariaDB.

use crate::site::Site;

crate::scenarios! {
    an_administrator_installs_the_store_for_a_user_without_rights on MYSQL,
    doctor_names_a_setting_that_loses_commits on MYSQL,
    values_that_differ_by_case_move_to_the_url_of_an_openstack_service on MYSQL,
}

fn an_administrator_installs_the_store_for_a_user_without_rights(site: &Site) {
    let server = site.mysql.as_ref().unwrap();
    server.sql("create user plain@'%'; grant select on app.* to plain@'%'");
    let hactl = format!("hactl --url mysql://plain@{}/app", server.address());
    let refusal = site.run(&format!("{hactl} run --lock l -- true"));
    assert!(crate::site::text(&refusal.stderr).contains("hactl mysql-schema"), "{refusal:?}");

    // No server listens there.
    let schema = "hactl --url mysql://plain@127.0.0.1:1/app mysql-schema";
    server.sql(&site.ok(schema));
    server.sql(&site.ok(&format!("{schema} --account \"'plain'@'%'\"")));
    assert_eq!(site.ok(&format!("{hactl} run --lock l -- echo held")), "held\n");
}

fn doctor_names_a_setting_that_loses_commits(site: &Site) {
    let doctor = || site.ok("hactl --ttl 30s doctor");
    assert!(!doctor().contains("innodb_flush_log_at_trx_commit"));
    site.mysql.as_ref().unwrap().sql("set global innodb_flush_log_at_trx_commit = 2");
    let report = doctor();
    assert!(report.contains("innodb_flush_log_at_trx_commit=2"), "{report}");
}

fn values_that_differ_by_case_move_to_the_url_of_an_openstack_service(site: &Site) {
    let url = format!("'mysql+pymysql://app@{}/app?charset=utf8'", site.server.unwrap());
    let file = format!("local://{}", site.path("old.db").display());
    site.ok(&format!("hactl --url {file} store put c Key upper"));
    site.ok(&format!("hactl --url {file} store put c key lower"));
    site.ok(&format!("hactl --url {file} move --to {url}"));
    assert_eq!(site.ok(&format!("hactl --url {url} store get c Key")).trim(), "upper");
    assert_eq!(site.ok("hactl store get c key").trim(), "lower");
}
