//! Invalid or suspicious input: each rejection suggests a fix and changes nothing.

use crate::answers::warning;
use crate::site::Site;

crate::scenarios! {
    bad_input_names_its_remedy_and_touches_no_store on FILE,
    shell_syntax_gets_a_warning_unless_it_is_quoted_or_listed on FILE,
    an_address_cannot_bring_directives on FILE,
    a_slip_in_the_file_of_settings_is_named on FILE,
    a_label_keeps_the_digits_of_its_version on FILE,
    an_undefined_value_leaves_the_file_alone on FILE,
    a_flag_beats_a_variable_which_beats_the_file on FILE,
    completions_and_manual_pages_need_no_store on FILE,
    the_sql_for_postgres_needs_no_server on FILE,
}

fn bad_input_names_its_remedy_and_touches_no_store(site: &Site) {
    site.write("t", "{{ membres('api') }}");
    site.write("syntax", "\n{% if %}");
    site.write("field.toml", "[[run]]\nlead = 'e'\nrestrat = true\n");
    site.write("table.toml", "[stor]\n");
    site.write("secret.toml", "[store]\npassword = 's3cret\n");
    let cases = [
        ("hactl run --leed e -- true", 125, "--lead"),
        ("hactl run -- true", 125, "add --lead"),
        ("hactl run --lock l -- no-such-program", 127, "set PATH"),
        ("hactl run --lock l -- 'echo hello'", 127, "sh -c"),
        ("hactl run --lock l -- ./t", 126, "chmod +x"),
        ("hactl run --lock l --check 'a | b' -- true", 125, "sh -c"),
        ("hactl run --lock l --wait 10 -- true", 125, "10s"),
        ("hactl run --once-per 1h -- true", 125, "--job NAME"),
        ("hactl run --job j --cron '0 0 30 2 *' -- true", 125, "never"),
        ("hactl run --read r --vip 192.0.2.1@lo", 125, "--vip"),
        ("hactl --url memory: run --lock l -- true", 125, "local://"),
        ("hactl --url etcd://root:s3cret@127.0.0.1:1 status", 2, "--password-file"),
        ("hactl --password s3cret status", 2, "--password-file"),
        ("env -u HA_URL hactl status", 2, "HA_URL"),
        ("hactl --ttl 10 status", 2, "--ttl"),
        ("hactl render t:out --once", 2, "`membres` is undefined"),
        ("hactl render table.toml:out field.toml:./out", 2, "keep one"),
        ("hactl render syntax:out", 2, "syntax, line 2"),
        ("hactl render table.toml:no/folder", 2, "create it"),
        ("hactl serve -c field.toml", 2, "[[run]] 1: unknown field `restrat`; did you mean `restart`?"),
        ("hactl serve -c table.toml", 2, "line 1: unknown field `stor`"),
        ("hactl status -c secret.toml", 2, "line 2"),
    ];
    for (line, code, remedy) in cases {
        assert!(!site.fails(line, code, remedy).contains("s3cret"), "{line}");
    }
    assert!(!site.path("store.db").exists() && !site.path("out").exists());
    site.fails("hactl run --lock l --stop-lost 3s -- touch out", 125, "raise --ttl");
    assert!(!site.path("out").exists());
}

fn shell_syntax_gets_a_warning_unless_it_is_quoted_or_listed(site: &Site) {
    for field in ["check = 'true x; exit 1'", "command = 'true 2>/dev/null'", "on = { lost = 'true $HOME' }"]
    {
        site.write("hactl.toml", &format!("[[run]]\nlead = 'e'\n{field}\n"));
        assert!(warning(site, "hactl serve --check").contains("sh -c"), "{field}");
    }
    site.write("hactl.toml", "[[run]]\nlead = 'e'\ncheck = ['true', ';']\ncommand = \"true '|'\"\n");
    assert_eq!(site.fails("hactl serve --check", 0, ""), "");
    assert_eq!(site.fails("hactl run --lock l -- true '|' 'a;b'", 0, ""), "");
}

fn an_address_cannot_bring_directives(site: &Site) {
    site.fails("hactl run --join api --address 'h:1; } server {' -- true", 125, "10.0.0.1:8080");
    assert!(warning(site, "hactl run --join api --address ::1:9101 -- true").contains("[::1]:9101"));
}

fn a_slip_in_the_file_of_settings_is_named(site: &Site) {
    let cases = [
        ("\n[run]\nlead = 'e'\n", "line 2: write [[run]]"),
        ("[[store]]\n", "line 1: write [store]"),
        ("[[run]]\nlead\u{a0}= 'e'\n", "U+00A0, a no-break"),
        ("[[run]]\nlead = “e”\n", "a typographic quote"),
    ];
    for (text, remedy) in cases {
        site.write("hactl.toml", text);
        site.fails("hactl serve --check", 2, remedy);
    }
    // Without the memory limit, a bug could exhaust the machine's memory.
    site.fails("sh -c 'ulimit -d 1000000; hactl status -c /dev/zero'", 2, "more than 16777216 bytes");
}

fn a_label_keeps_the_digits_of_its_version(site: &Site) {
    site.write("hactl.toml", "[[run]]\njoin = 'api'\nlabel = { version = 3.10 }\n");
    let _serve = site.start("a", "hactl serve");
    let version = || site.json("status groups")["groups"][0]["members"][0]["labels"]["version"].clone();
    site.wait("the member", || !version().is_null());
    assert_eq!(version(), "3.10");
}

fn an_undefined_value_leaves_the_file_alone(site: &Site) {
    site.write("t", "a\n{{ leader('e').address }}\n");
    site.write("out", "old");
    site.fails("hactl render t:out --once", 2, "t, line 2: undefined value");
    assert_eq!(site.read("out"), "old");
}

fn a_flag_beats_a_variable_which_beats_the_file(site: &Site) {
    site.write("hactl.toml", "\u{feff}[store]\r\nnamespace = 'of-file'\r\n");
    assert!(site.ok("hactl status").contains("\"of-file\""));
    assert!(site.ok("HA_NAMESPACE=of-variable hactl status").contains("\"of-variable\""));
    assert!(
        site.ok("HA_NAMESPACE=of-variable hactl status LOCKS --namespace 'of-flag\n'")
            .contains("\"of-flag\"")
    );
    assert_eq!(
        site.ok("hactl run --lock ' l\r\n' --wait '1m 30s' --stop-signal sigint -- printenv HA_NAME"),
        "l\n"
    );
}

fn the_sql_for_postgres_needs_no_server(site: &Site) {
    let command = "hactl --url postgres://app@127.0.0.1:1/db?schema=shop postgres-schema";
    let store = site.ok(command);
    assert!(store.contains("create table \"shop\".entry"), "{store}");
    let grants = site.ok(&format!("{command} --role app"));
    assert!(grants.contains("on schema \"shop\" to \"app\"") && !grants.contains("create"), "{grants}");
    let upgrade = site.ok(&format!("{command} --upgrade"));
    assert!(
        upgrade.contains("replace view \"shop\".trusted") && !upgrade.contains("create table \"shop\".entry"),
        "{upgrade}"
    );
}

fn completions_and_manual_pages_need_no_store(site: &Site) {
    assert!(site.ok("env -u HA_URL hactl completions bash").contains("--once-per"));
    site.ok("env -u HA_URL hactl man pages");
    assert!(
        site.read("pages/hactl-run.1").contains("lead") && site.path("pages/hactl-work-set-add.1").exists()
    );
}
