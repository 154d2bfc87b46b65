//! What templates print, and what they refuse.

use std::fs;

use serde_json::json;

use super::code::{MOST_BRANCHES, MOST_OPERATORS};
use super::*;

const DIRECTIVES: &str = "127.0.0.1:1; } access_log /x; upstream y { server 127.0.0.1:1";

fn values() -> Arc<Values> {
    let members = json!([
        { "node": "a", "address": "{{ 1 + 1 }}<&>", "available": true, "labels": { "cpus": 2 } },
        { "node": "b", "address": null, "available": false, "labels": {} },
    ]);
    let entries = json!({ "text": "a:b", "line": "7\n", "binary": { "base64": "Y2Fm6Q==" } });
    let entry =
        |name: &str| (Source::Entry { collection: "c".into(), name: name.into() }, entries[name].clone());
    let mut values = Values::from(["text", "line", "binary", "missing"].map(entry));
    values.insert(Source::Collection("c".into()), entries.clone());
    values.extend([(Source::Group("g".into()), members), (Source::Leader("e".into()), json!(null))]);
    Arc::new(values)
}

fn parse(text: &str) -> Result<Template> {
    let path = Path::new("t.j2");
    on_large_stack(|| Template::new(Seen::now(path), Code::new(path, text).map_err(Failure::usage)?, "box"))
}

fn run(text: &str, minimum: Option<u32>) -> Result<Step> {
    parse(text)?.run(values(), minimum.map(|least| ("g".to_owned(), least)).into_iter().collect())
}

/// Renders `expression`, in which `gone` is missing, `gaps` is a list with a missing element, and
/// `bytes` is not valid UTF-8.
fn print(expression: &str) -> Result<Step> {
    let names = "{% set gone = get('c', 'missing') %}{% set bytes = get('c', 'binary') %}\
                 {% set gaps = members('g') | map(attribute='address') | list %}";
    run(&format!("{names}{{{{ {expression} }}}}"), None)
}

#[track_caller]
fn assert_prints(cases: &[(&str, &str)]) {
    let is_right = |expression, text: &str| print(expression).is_ok_and(|it| it == Step::Text(text.into()));
    let wrong = cases.iter().filter(|(expression, text)| !is_right(expression, text));
    let wrong: Vec<_> =
        wrong.map(|(expression, _)| format!("{expression}: {:?}", print(expression))).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[track_caller]
fn assert_refused(expressions: &[&str], words: &str) {
    let wrong = expressions.iter().filter(|it| !print(it).is_err_and(|it| it.to_string().contains(words)));
    let wrong: Vec<_> = wrong.map(|expression| format!("{expression}: {:?}", print(expression))).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn stored_text_stays_text() {
    let text = "{% for it in available('g') %}\n{{ it.address }}\n{% endfor %}\n{{ node }}\n";
    assert_eq!(run(text, None).unwrap(), Step::Text("{{ 1 + 1 }}<&>\nbox\n".into()));
}

#[test]
fn a_source_that_was_not_read_is_asked_for() {
    assert_eq!(run("{{ list('other') }}", None).unwrap(), Step::Needs(Source::Collection("other".into())));
}

#[test]
fn what_is_not_there_can_be_tested_but_not_printed() {
    assert_eq!(run("{% if leader('e') %}x{% else %}y{% endif %}", None).unwrap(), Step::Text("y".into()));
    for text in ["{{ leader('e') }}", "{{ members('g')[1].address }}", "{{ env('HACTL_NOT_SET') }}"] {
        let failure = run(text, None).unwrap_err().to_string();
        assert!(
            failure.starts_with("t.j2, line 1: undefined value") && failure.contains("default"),
            "{failure}"
        );
    }
    assert!(run("{{ membres('g') }}", None).unwrap_err().to_string().contains("`membres` is undefined"));
}

#[test]
fn the_minimum_counts_the_members_that_the_template_asks_for() {
    assert!(run("{{ members('g') | length }}", Some(2)).is_ok());
    assert_eq!(run("{{ available('g') | length }}", Some(2)).unwrap_err().cause, Cause::No);
}

#[test]
fn no_filter_makes_text_of_a_missing_value() {
    #[rustfmt::skip]
    let filters = [
        "tojson", "to_json", "to_nice_json", "join", "string", "pprint", "upper", "lower", "title", "trim",
        "capitalize", "indent", "e", "safe", "urlencode", "b64encode", "quote", "replace('a', 'b')", "sum",
        "max", "min", "int", "float", "address", "regex_replace('a', 'b')", "list", "reverse", "sort",
    ];
    for filter in filters {
        let expressions = ["gone", "gaps", "[{'a': [gone]}]"].map(|value| format!("{value} | {filter}"));
        assert_refused(&expressions.each_ref().map(String::as_str), "undefined value");
    }
}

#[test]
fn no_operator_method_or_container_makes_text_of_a_missing_value() {
    #[rustfmt::skip]
    let expressions = [
        "gaps", "(1, gone)", "{'a': gone}", "{gone: 1}", "dict(a=gone)", "namespace(a=gone)", "gaps + [1]",
        "'a' ~ gaps", "gaps ~ 'a'", "'a' ~ 'b' ~ [gone] * 2 ~ 'c'", "('a'\n~\ngaps) | length", "gone[1:]",
        "gone[:2] | join", "','.join(gaps)", "'{}'.format(gone)", "'%s' | format(gaps)", "gone.upper()",
        "members('g') | join(',', attribute='address')", "members('g') | join(',', 'address')",
        "members('g') | sum(attribute='labels.cpus')", "gaps | map('tojson') | join", "[1, 2] | join(gone)",
        "[1] | zip(gone) | list", "[1] | chain(gone) | list", "{'a': gone} | urlencode", "{}.get('a')",
        "'a' | regex_search('b')", "'a' | port", "range(1, gone) | list", "dict(gone, a=1)",
    ];
    assert_refused(&expressions, "undefined value");
}

#[test]
fn a_missing_value_can_be_replaced_counted_and_left_out() {
    assert_prints(&[
        ("gaps | map('default', '-') | last", "-"),
        ("gaps | select | list | length ~ gaps | unique | length", "12"),
        ("gaps[1:] | length", "1"),
        ("gone | default(none) | tojson", "null"),
        ("gone | bool", "False"),
        ("{}.get('a') is none", "True"),
        ("{}.get('a', none) ~ {'a': 1}.get('a', gone)", "None1"),
        ("[{'a': 1, 'b': gone}] | join(attribute='a')", "1"),
        ("'a' ~ ('b' if false) ~ ['c', 'd' if false] | join", "ac"),
        ("members('g')[1]", "{'available': False, 'labels': {}, 'node': 'b'}"),
    ]);
}

#[test]
fn the_checks_change_no_text_of_a_template_without_missing_values() {
    let texts = [
        "{{1~2*3~-4~'a''b'if node else 5}}{{ (1~2)~(3~(4~5))|length }}{{-'é~'~node[1:][::-1]~[[1,2]].0[:1]-}}",
        "{{ 1 ~ 2 + '3' ~ 4 }}{{ node is defined~1 }}{{ not 1~2 in'12' }}{{ {1~2: 3~4}['1'~2][1~''and 1:] }}",
        "{% raw %}{{ a ~ b[1:] }}{% endraw %}{# ~ #} ~ [1:] {% for c in node~1 if c~1 != 'o1' %}{{ c }}{% endfor %}",
        "{% macro m(a=1~2) %}{{ a~caller() }}{% endmacro %}{% call m(a=3~4) %}{{ 5~6 }}{% endcall %}",
        "{% with a = 1~2 %}{% set b | replace(a~'', 3~4) %}{{ a~5 }}{% endset %}{{ b }}{% endwith %}",
        "{% autoescape true %}{{ '<' ~ '>' | safe }}{{ ['<', '>' | safe] | join('&') }}{% endautoescape %}",
        "{% filter indent(first=true) %}{{ '<a' | e | replace('a', 'b', count=1) | tojson(indent=1) }}{% endfilter %}",
    ];
    for text in texts {
        let plain = Environment::new().render_str(text, minijinja::context!(node => "box")).unwrap();
        assert_eq!(run(text, None).unwrap(), Step::Text(plain), "{text}");
    }
}

#[test]
fn a_failure_names_the_member_and_quotes_what_the_user_wrote() {
    assert_refused(&["members('g')[1].address", "gaps | join"], r#""address" of member "b" of group "g""#);
    assert_refused(&["members('g')[1].labels.cpus"], r#""cpus" of the labels of member "b""#);
    assert_refused(&["node[1:] ~ 'a' ~ gaps | tojson ~ 'b'"], r#" in "tojson"; "#);
    for expression in ["'a' ~ gone", "gone[1:]", "gone[1:].a", "node[1:].a", "('a' ~ 'b').c"] {
        let failure = print(expression).unwrap_err().to_string();
        assert!(!failure.contains("__"), "{failure}");
    }
}

#[test]
fn bytes_that_are_no_utf8_never_become_text() {
    let expressions = [
        "bytes",
        "[bytes]",
        "'a' ~ bytes",
        "bytes | trim",
        "bytes[1:]",
        "bytes.strip()",
        "list('c') | tojson",
    ];
    assert_refused(&expressions, "a value is not UTF-8");
    assert_refused(&["bytes"], r#"entry "binary" of "c""#);
    assert_refused(&["'6Q==' | b64decode"], "not UTF-8");
    assert_prints(&[
        ("bytes | b64encode", "Y2Fm6Q=="),
        ("list('c').text", "a:b"),
        ("bytes is defined", "True"),
    ]);
}

#[test]
fn bool_reads_a_text_as_ansible_does() {
    assert_prints(&[
        ("['false', 'no', 'Off', '0', '', 'false\n', 'other', 0, []] | map('bool') | select | list", "[]"),
        ("['true', 'Yes', 'ON', '1', 'true\n', true, 2, [1]] | map('bool') | reject | list", "[]"),
    ]);
}

#[test]
fn the_common_expressions_of_ansible_work() {
    assert_prints(&[
        ("{'a': 1}.items() | list", "[('a', 1)]"),
        ("get('c', 'text').split(':')[1] ~ 'ab'.startswith('a') ~ ','.join(['c', 'd'])", "bTruec,d"),
        ("get('c', 'line') | int + 1", "8"),
        ("get('c', 'line') | float", "7.0"),
        ("'a' | int(3) ~ 'ff' | int(base=16)", "3255"),
        ("'' | default('a', boolean=true) ~ '' | d('b', true) ~ '' | default('c')", "ab"),
        ("{'a': [1]} | to_json(sort_keys=true)", r#"{"a": [1]}"#),
        ("[1] | to_nice_json", "[\n    1\n]"),
        (
            r#"'{"a": [18446744073709551615, 0.1, null]}' | from_json | to_json"#,
            r#"{"a": [18446744073709551615, 0.1, null]}"#,
        ),
        ("('[1, 18446744073709551617]' | from_json)[0]", "1"),
        ("'größe' | b64encode ~ 'YQ==\n' | b64decode", "Z3LDtsOfZQ==a"),
        ("'a b&c' | urlencode", "a%20b%26c"),
        (r"'a:80' | regex_replace('^(?P<host>.*):(\\d+)$', '\\2$1\\g<host>')", "80$1a"),
        ("'aAa' | regex_replace('a', 'b', ignorecase=true, count=2)", "bba"),
        ("get('c', 'line') | regex_replace('7$')", "\n"),
        (r"'a12' | regex_search('[0-9]+') ~ 'a12' | regex_search('(a)(1)', '\\2')", "12['1']"),
        ("'a1b2' | regex_findall('[a-z]([0-9])') | join ~ 'a.b' | regex_escape", r"12a\.b"),
        ("['ab', 'ba'] | select('match', 'a') | join ~ ('ba' is search('a'))", "abTrue"),
    ]);
    assert_refused(&["'a' | int"], "'a' is not a number");
    assert_refused(&[r"'a' | regex_replace('(a)', '\1')"], r"write '\\1'");
    let large = "'[18446744073709551617]' | from_json";
    assert_refused(&[large, &format!("({large})[0]"), &format!("{large} | string")], "too large");
}

#[test]
fn other_words_of_ansible_are_answered_with_ours() {
    assert_refused(&["inventory_hostname"], "write `node`");
    assert_refused(&["lookup('env', 'A')"], "write `env(");
    assert_refused(&["1 | to_yaml", "[1] | map('to_yaml')"], "write `| to_json`");
    assert_refused(&["1 | ansible.builtin.to_json"], "leave out the prefix");
    assert_refused(&["[].append(1)"], "namespace(");
    assert_refused(&["'%s' % 1"], "| format(");
    assert_refused(&["1 | password_hash"], "templates.md");
    assert_prints(&[
        ("dict({'a': 1}, **{'b': 2})", "{'a': 1, 'b': 2}"),
        ("[[1], [2]] | sum(start=[]) | list", "[1, 2]"),
        ("([1] + [1, 2]) | unique | select('in', [2]) | list", "[2]"),
    ]);
}

#[test]
fn an_address_has_a_host_and_a_port_and_nothing_else() {
    assert_prints(&[
        (
            "'[fd00::1]:80' | address ~ ' ' ~ '[fd00::1]:80' | host ~ ' ' ~ '[fd00::1]:80' | port",
            "[fd00::1]:80 fd00::1 80",
        ),
        ("'db-1.example:5432\n' | address ~ ' ' ~ '10.0.0.1:80' | host", "db-1.example:5432 10.0.0.1"),
        ("'db' | port | default(80)", "80"),
        ("gone is address or gaps[0] is address or not 'a:1' is address", "False"),
    ]);
    #[rustfmt::skip]
    let texts = [
        DIRECTIVES, "", "a:1\nb", "a b", "::1:9101", "a:", ":1", "a:+1", "a:65536", "[a]:1", "[::1]1", "-a:1",
        "$a:1", "a#:1", "a/b", "http://a",
    ];
    for text in texts {
        let expressions = ["address", "host", "port"].map(|filter| format!("'{text}' | {filter}"));
        assert_refused(&expressions.each_ref().map(String::as_str), "is not an address");
    }
}

#[test]
fn a_quoted_text_is_one_word_for_a_shell() {
    for text in ["", "a b", "$(echo a)", "`echo a`", "'; echo a; '", "\"$HOME\\", "a\nb", "*", "~", "!é"] {
        let Step::Text(word) = print(&format!("{} | quote", json!(text))).unwrap() else { panic!() };
        let script = format!("set -- {word}; printf %s \"$#$1\"");
        let output = std::process::Command::new("/bin/sh").args(["-c", &script]).output().unwrap();
        assert_eq!(String::from_utf8(output.stdout).unwrap(), format!("1{text}"));
    }
}

#[test]
fn no_template_of_the_manual_takes_an_address_for_directives() {
    let pages = [
        include_str!("../../../../docs/guides/templates.md"),
        include_str!("../../../../docs/guides/migrating.md"),
    ];
    let blocks = pages.iter().flat_map(|page| page.split("```jinja\n").skip(1));
    let render = |text: &str, address: &str| {
        let member = json!({ "node": "a", "address": address, "weight": 1, "available": true });
        parse(text)?.run(Arc::new([(Source::Group("api".into()), json!([member]))].into()), Vec::new())
    };
    for text in blocks.filter_map(|block| block.split("```").next()) {
        assert!(format!("{:?}", render(text, "[::1]:80").unwrap()).contains("[::1]:80"), "{text}");
        assert!(
            !matches!(render(text, DIRECTIVES), Ok(Step::Text(it)) if it.contains("access_log")),
            "{text}"
        );
    }
}

#[test]
fn a_template_includes_the_files_of_its_folder_and_no_others() {
    let folder = tempfile::tempdir().unwrap();
    let run = |text: &str| {
        fs::write(folder.path().join("t"), text).unwrap();
        Template::load(&folder.path().join("t"), "box")?.run(values(), Vec::new())
    };
    fs::write(
        folder.path().join("part"),
        "{% macro m() %}m{% endmacro %}{{ node }}{% block b %}{% endblock %}",
    )
    .unwrap();
    fs::write(folder.path().join("bad"), "\n{{ 'a' ~ [leader('e')] }}").unwrap();
    let text = "{% include 'part' %}{% from 'part' import m %}{% import 'part' as p %}{{ m() ~ p.m() }}";
    assert_eq!(run(text).unwrap(), Step::Text("boxmm".into()));
    let text = "{% extends 'part' %}{% block b %}{{ super() }}b{% endblock %}";
    assert_eq!(run(text).unwrap(), Step::Text("boxb".into()));
    let refusals = [
        ("bad", "bad, line 2: undefined"),
        ("../t", "outside"),
        ("/dev/null", "outside"),
        ("t", "recursion"),
    ];
    for (name, words) in refusals {
        let failure = run(&format!("{{% include '{name}' %}}")).unwrap_err().to_string();
        assert!(failure.contains(words), "{failure}");
    }
}

#[test]
fn a_template_at_the_limits_runs() {
    let branches = "{% elif false %}".repeat(MOST_BRANCHES);
    let (sum, list) = ("+1".repeat(MOST_OPERATORS), "-1,".repeat(2 * MOST_OPERATORS));
    let text =
        format!("{{% if false %}}{branches}{{% else %}}{{{{ 0{sum} }}}} {{{{ [{list}][0] }}}}{{% endif %}}");
    assert_eq!(run(&text, None).unwrap(), Step::Text(format!("{MOST_OPERATORS} -1")));
}

#[test]
fn a_template_beyond_a_limit_is_refused() {
    let half = "{% elif false %}".repeat(MOST_BRANCHES / 2 + 1);
    let failure = run(&format!("{{% if false %}}{half}").repeat(2), None).unwrap_err();
    assert!(failure.to_string().contains("more than 10000 `elif`"), "{failure}");
    for link in ["+1", "~node", "|e", ".a", "[0]", "()", " or 1", " if 1 else 1", " is none"] {
        assert_refused(&[&format!("node{}", link.repeat(100_000))], "more than 1000 operators");
    }
    let half = "+1".repeat(MOST_OPERATORS / 2 + 1);
    for expression in ["-".repeat(100_000), "not ".repeat(100_000), format!("[1{half}, 1]{half}")] {
        assert_refused(&[&expression], "more than 1000 operators");
    }
}

#[test]
fn a_namespace_that_holds_itself_is_not_printed() {
    let failure = run("{% set ns = namespace() %}{% set ns.inner = ns %}{{ ns }}", None).unwrap_err();
    assert!(failure.to_string().contains("contains itself"), "{failure}");
}

#[test]
fn an_endless_file_and_one_that_is_no_utf8_are_refused() {
    let failure = |path: &Path| Template::load(path, "box").unwrap_err().to_string();
    assert!(failure(Path::new("/dev/zero")).contains("longer than 16 MiB"));
    let folder = tempfile::tempdir().unwrap();
    let (latin, pipe) = (folder.path().join("latin"), folder.path().join("pipe"));
    fs::write(&latin, b"a\ncaf\xe9").unwrap();
    assert!(failure(&latin).contains("line 2 is not UTF-8"));
    let utf_32 = folder.path().join("utf-32");
    fs::write(&utf_32, b"\xff\xfe\0\0a\0\0\0").unwrap();
    assert!(failure(&utf_32).contains("it is not text"));
    rustix::fs::mkfifoat(rustix::fs::CWD, &pipe, rustix::fs::Mode::RWXU).unwrap();
    assert!(failure(&pipe).contains("it is a pipe"));
}
