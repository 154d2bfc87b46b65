//! Editing the list of names: what `partitions set` says and refuses, and what a removal tells the nodes.

use serde_json::json;

use crate::problems::wait_for_problem;
use crate::site::Site;

crate::scenarios! {
    a_new_list_names_its_changes_and_has_a_dry_run on FILE,
    a_file_of_another_form_does_not_replace_the_list on FILE,
    a_hook_learns_whether_its_name_was_removed on FILE,
    a_removed_name_holds_no_node_back on FILE,
    status_shows_the_limits_of_each_member on FILE,
    two_tasks_of_one_set_are_refused on FILE,
}

fn names(site: &Site) -> Vec<String> {
    let listed = site.json("partitions list p")["names"].clone();
    listed.as_array().unwrap().iter().map(|it| it["name"].as_str().unwrap().to_owned()).collect()
}

fn a_new_list_names_its_changes_and_has_a_dry_run(site: &Site) {
    site.ok("hactl partitions set p disk load --version 1");
    let dry = site.ok("hactl partitions set p disk mail --version 2 --dry-run");
    assert_eq!(dry.trim_end(), "dry run: 1 to add, 1 to remove\n+ mail\n- load");
    assert_eq!(names(site), ["disk", "load"]);
    site.fails("hactl partitions set p other --version 1 --dry-run", 2, "raise the version");
    let set = site.json("partitions set p disk mail --version 2");
    assert_eq!((&set["added_names"], &set["removed_names"]), (&json!(["mail"]), &json!(["load"])));
    assert_eq!(site.ok("hactl partitions set p disk mail --version 2").trim_end(), "0 added, 0 removed");

    site.ok("hactl partitions set p disk --version 1800000000000");
    site.fails("hactl partitions set p mail --version 1800000001", 0, "a finer unit");
}

fn a_file_of_another_form_does_not_replace_the_list(site: &Site) {
    site.ok("hactl partitions set p disk load --version 1");
    let listing = site.ok("hactl partitions list p");
    let one_long_line = json!(vec!["disk"; 100]).to_string();
    for (text, form) in [
        ("[\"disk\", \"load\"]\n", "JSON"),
        (&one_long_line, "JSON"),
        ("[\n  \"disk\",\n  \"load\"\n]\n", "JSON"),
        ("\u{feff}- disk\r\n- load\r\n", "YAML"),
        ("disk,\nload,\n", "CSV"),
        ("<html>\n<h1>502 Bad Gateway</h1>\n</html>\n", "HTML"),
        (&listing, "the output of `hactl partitions list`"),
    ] {
        site.write("list", text);
        site.fails("hactl partitions set p --from list --version 2", 2, &format!("looks like {form}"));
    }
    assert_eq!(names(site), ["disk", "load"]);

    site.write("list", "a,b\n");
    site.fails("hactl partitions set p --from list --version 2", 2, "--allow-any-form");
    site.ok("hactl partitions set p --from list --version 2 --allow-any-form");
    site.write("list", "cn=a,dc=b\n");
    site.ok("hactl partitions set p --from list --version 3");
    assert_eq!(names(site), ["cn=a,dc=b"]);
}

fn a_hook_learns_whether_its_name_was_removed(site: &Site) {
    site.write("hook", "echo \"$HA_PARTITION_NAME $HA_PARTITION_REMOVED $HA_REASON\" >>journal");
    site.write("work", "echo $HA_PARTITION_NAME >>ran; exec sleep 600");
    site.ok("hactl partitions add p gone moves");
    let _a = site.start("a", "hactl run --named-partitions p --on 'released=sh hook' -- sh work");
    site.wait("two commands", || site.lines("ran").len() == 2);
    site.ok("hactl partitions remove p gone");
    site.wait_for_text("journal", "gone 1 its name was removed");
    site.ok("hactl drain a");
    site.wait_for_text("journal", "moves 0 it moves to another node");
}

fn a_removed_name_holds_no_node_back(site: &Site) {
    site.ok("hactl partitions set p typo --version 1");
    let line = "hactl run --named-partitions p --give-way-after 1 -- sh -c 'echo x >>ran; exit 1'";
    let _a = site.start("a", line);
    site.wait_for_text("ran", "x");
    // The name is then no longer on the node that it has held back.
    let _b = site.start("b", "hactl run --named-partitions p -- sleep 600");
    wait_for_problem(site, "held-back", "partition typo");
    site.ok("hactl partitions remove p typo");
    site.wait("that all is well", || site.run("hactl status --check").status.success());
}

fn status_shows_the_limits_of_each_member(site: &Site) {
    site.ok("hactl partitions add p disk");
    let _a = site.start("a", "hactl run --named-partitions p --can-run 'mail,web' --at-most 7 -- sleep 600");
    site.wait_for_text("a.log", "is one name with a comma");
    site.wait("the member", || site.ok("hactl status partitions p").contains("at most 7, can run mail,web"));
    assert_eq!(site.run("hactl status --check=critical").status.code(), Some(1));
}

fn two_tasks_of_one_set_are_refused(site: &Site) {
    let table =
        |names| format!("[[run]]\nnamed-partitions = 'p'\ncan-run = ['{names}']\ncommand = ['true']\n");
    site.write("hactl.toml", &(table("linux.*") + &table("github.*")));
    site.fails("hactl --config hactl.toml serve --check", 2, "[[run]] 1 already runs the partitions \"p\"");
}
