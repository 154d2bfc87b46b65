//! The template language.

use ha::group::Profile;

use crate::site::Site;

crate::scenarios! {
    the_reference_deployment_leaves_out_a_member_without_a_good_address on FILE,
    bytes_that_are_no_utf8_are_refused_or_encoded on FILE,
    stored_text_cannot_steer_the_terminal on FILE,
    a_template_runs_whatever_the_limit_of_the_stack_is on FILE,
    what_is_not_finite_is_no_number on FILE,
    a_stored_null_is_missing_except_in_json on FILE,
}

fn the_reference_deployment_leaves_out_a_member_without_a_good_address(site: &Site) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let join = async |name: &str, profile: Profile| {
        let node = ha::builder().node(name).ttl(std::time::Duration::from_secs(90));
        let node = node.connect(&site.url).await.unwrap();
        let api = node.group("api").unwrap().join(profile.clone()).await.unwrap();
        (node.group("stream").unwrap().join(profile).await.unwrap(), api, node)
    };
    let _members = [
        runtime.block_on(join("good", Profile::new().address("[::1]:80"))),
        runtime
            .block_on(join("odd", Profile::new().address("a:1; } access_log /x; upstream y { server a:1"))),
        runtime.block_on(join("silent", Profile::new())),
    ];
    site.write("upstreams", include_str!("../../../examples/deploy/three-boxes/upstreams.conf.j2"));
    site.write("cluster", include_str!("../../../examples/deploy/three-boxes/cluster.json.j2"));
    site.ok("hactl render upstreams:a.conf cluster:b.json --once --min workflows=0 --min files=0");
    let upstream = |name| format!("upstream {name} {{\n  hash $client consistent;\n  server [::1]:80;\n}}\n");
    let without_members = "upstream workflows {\n  hash $client consistent;\n  server 127.0.0.1:1 down;\n}\n\n\
                           upstream files {\n  server 127.0.0.1:9104;\n}\n";
    assert_eq!(site.read("a.conf"), upstream("api") + &upstream("stream") + without_members);
    assert!(site.read("b.json").contains(r#""peers": ["[::1]:80"],"#));

    site.write("t", "{{ members('api') | map(attribute='address') | join(',') }}");
    site.fails("hactl render t:out --once", 2, r#""address" of member "silent" of group "api""#);
}

fn bytes_that_are_no_utf8_are_refused_or_encoded(site: &Site) {
    site.ok(r#"sh -c 'printf "caf\351" | hactl store put c k'"#);
    site.write("t", "{{ get('c', 'k') }}");
    site.fails("hactl render t:out --once", 2, r#"entry "k" of "c""#);
    site.write("t", "{{ env('X') | default('none') }}");
    site.fails(r#"sh -c 'X=$(printf "\351") hactl render t:out --once'"#, 2, r#"the variable "X""#);
    assert!(!site.path("out").exists());
    site.write("t", "{{ list('c').k | b64encode }}");
    site.ok("hactl render t:out --once");
    assert_eq!(site.read("out"), "Y2Fm6Q==");
    let _watch = site.start("w", "hactl --json watch store c/k");
    site.wait_for_text("w.log", r#""value":{"base64":"Y2Fm6Q=="}"#);
}

fn stored_text_cannot_steer_the_terminal(site: &Site) {
    site.ok("hactl store put c k 'a\u{1b}]0;title\u{7}'");
    site.write("t", "{{ get('c', 'k') }}\n");
    assert!(site.ok("hactl render t:out --dry-run").ends_with("+a\\u{1b}]0;title\\u{7}\n"));
    assert!(
        site.json("render t:out --dry-run")["diff"].as_str().unwrap().ends_with("+a\u{1b}]0;title\u{7}\n")
    );
    site.write("t", "{% include get('c', 'k') %}");
    assert!(!site.fails("hactl render t:out --once", 2, "title").contains('\u{1b}'));
}

fn a_template_runs_whatever_the_limit_of_the_stack_is(site: &Site) {
    site.write("t", &format!("{{% if false %}}{}{{% endif %}}text", "{% elif false %}".repeat(10_000)));
    site.ok("sh -c 'ulimit -s 2048 && hactl render t:out --once'");
    assert_eq!(site.read("out"), "text");
}

fn what_is_not_finite_is_no_number(site: &Site) {
    let nines = format!("'{}' | int", "9".repeat(44));
    for expression in ["'nan' | int", "'-inf' | int", &nines, "'NaN' | float", "'1e999' | float"] {
        site.write("t", &format!("{{{{ {expression} }}}}"));
        site.fails("hactl render t:out --once", 2, "is not a number");
    }
    site.write("t", "{{ 'inf' | int(1) }} {{ 'nan' | float(default=2.5) }} {{ 'nan' | int(base=36) }}");
    site.ok("hactl render t:out --once");
    assert_eq!(site.read("out"), "1 2.5 30191");
}

fn a_stored_null_is_missing_except_in_json(site: &Site) {
    site.ok(r#"hactl store put c j '{"a": null, "b": [1, null]}'"#);
    let write = |text: &str| site.write("t", &format!("{{% set j = get('c', 'j') | from_json %}}{text}"));
    for text in ["{{ j.a }}", "{{ j }}", "{{ j.b | join }}", "{{ 'a' ~ j.b[1] }}", "{{ 'null' | from_json }}"]
    {
        write(text);
        site.fails("hactl render t:out --once", 2, "undefined value");
    }
    write("{{ j.a | default(1) }} {{ j.a is none }} {{ none }} {{ none | tojson }} {{ j | tojson }}");
    site.ok("hactl render t:out --once");
    assert_eq!(site.read("out"), r#"1 True None null {"a": null, "b": [1, null]}"#);
}
