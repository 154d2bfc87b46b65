//! The backlog in `hactl status`, and `hactl metrics`.

use serde_json::json;

use crate::site::Site;

crate::scenarios! {
    status_shows_ready_items_apart_from_delayed_ones on FILE,
    prometheus_accepts_the_gauges_of_work_sets_and_jobs_without_a_worker on FILE needs ["promtool"],
}

fn status_shows_ready_items_apart_from_delayed_ones(site: &Site) {
    let row = || -> Vec<String> {
        let table = site.ok("hactl status work-sets");
        let lines: Vec<&str> = table.lines().collect();
        let cells = lines[0].split_whitespace().zip(lines[1].split_whitespace());
        cells.map(|(heading, cell)| format!("{heading} {cell}")).collect()
    };
    site.ok("hactl work-set add w later --after 1h");
    let delayed = row();
    assert_eq!([&delayed[1], &delayed[7], &delayed[8]], ["READY 0", "DELAYED 1", "OLDEST -"]);
    site.ok("hactl work-set add w now");
    let both = row();
    assert!(both[1] == "READY 1" && both[7] == "DELAYED 1" && both[8] != "OLDEST -", "{both:?}");

    let work_set = &site.json("status w")["work_sets"][0];
    let backlog = &work_set["backlog"];
    assert_eq!(json!([backlog["ready"], backlog["delayed"], work_set["counts"]["ready"]]), json!([1, 1, 2]));
    backlog["since"].as_str().unwrap().parse::<jiff::Timestamp>().unwrap();
}

fn prometheus_accepts_the_gauges_of_work_sets_and_jobs_without_a_worker(site: &Site) {
    site.ok(r#"hactl work-set add 'a "b" \c' item"#);
    site.ok("hactl run --job nightly --once-per 24h -- true");
    let text = site.ok("hactl metrics");
    assert!(text.contains("work_set=\"a \\\"b\\\" \\\\c\",state=\"ready\"} 1\n"), "{text}");
    let success = text.lines().find(|line| line.starts_with("ha_job_last_success_timestamp_seconds{"));
    assert!(
        success.is_some_and(|line| line.contains("job_name=\"nightly\"") && !line.ends_with(" 0")),
        "{text}"
    );
    site.write("ha.prom", &text);
    let promtool = ha_conformance::servers::Program::find("promtool").unwrap();
    site.ok(&format!("sh -c '{promtool} check metrics <ha.prom'"));
    assert_eq!(site.json("metrics")["work_sets"][r#"a "b" \c"#]["ready"], 1);
}
