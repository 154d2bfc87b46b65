use std::time::Duration;

use super::Config;
use ha_core::spi::Scope;
use ha_core::{Error, ErrorKind, Secret};

fn with(config: Config, variables: &[(&str, &str)]) -> Result<Config, Error> {
    config.with_variables(|variable| {
        let set = variables.iter().find(|(name, _)| *name == variable);
        Ok(set.map(|(_, value)| (*value).to_owned()))
    })
}

fn file(text: &str) -> Result<Config, serde_json::Error> {
    serde_json::from_str(text)
}

#[test]
fn a_file_and_the_environment_say_the_same_and_the_environment_wins() {
    let text = r#"{ "url": "etcd://app@h1,h2", "namespace": "platform", "node": "box-1", "ttl": "5s",
        "password": "trustno1", "connect_timeout": "500ms", "capabilities": ["timers"], "require": "hosts" }"#;
    let config = file(text).unwrap();
    assert_eq!(config.ttl, Some(Duration::from_secs(5)));
    assert_eq!(
        (config.connect_timeout, config.require),
        (Some(Duration::from_millis(500)), Some(Scope::Hosts))
    );
    let variables = [
        ("HA_URL", "etcds://other@h3"),
        ("HA_NAMESPACE", "lab"),
        ("HA_NODE", "box-2"),
        ("HA_TTL", "2m"),
        ("HA_PASSWORD_FILE", "/run/secrets/ha"),
        ("HA_PASSWORD", "trustno2"),
        ("HA_CONNECT_TIMEOUT", "1 min"),
        ("HA_CAPABILITIES", "timers, rules"),
        ("HA_REQUIRE", "Processes"),
        ("HA_EXCLUSIVE_IDENTITY", "True\r\n"),
        ("HA_CRASH_DETECTION", "true"),
        ("HA_RENEW_EVERY", "1s"),
    ];
    assert!(variables.iter().map(|(name, _)| *name).eq(Config::variables()), "each is tried here");
    assert!(!config.exclusive_identity && !config.crash_detection);
    let config = with(config, &variables).unwrap();
    assert!(config.crash_detection && file(r#"{ "crash_detection": true }"#).unwrap().crash_detection);
    assert!(
        config.exclusive_identity && file(r#"{ "exclusive_identity": true }"#).unwrap().exclusive_identity
    );
    assert_eq!(config.url.as_ref().unwrap().to_string(), "etcds://***@h3");
    assert_eq!((config.namespace.as_deref(), config.node.as_deref()), (Some("lab"), Some("box-2")));
    assert_eq!(config.ttl, Some(Duration::from_secs(120)));
    assert_eq!(config.renew_every, Some(Duration::from_secs(1)));
    assert_eq!(config.password.as_ref().map(Secret::expose), Some("trustno2"));
    assert_eq!(config.capabilities, ["timers", "rules"]);
    assert_eq!(
        (config.connect_timeout, config.require),
        (Some(Duration::from_secs(60)), Some(Scope::Processes))
    );
    let config = with(config, &[("HA_TTL", "5s")]).unwrap();
    assert_eq!(config.node.as_deref(), Some("box-2"), "what the environment does not say stays");
    let (_, url) = config.into_builder().unwrap();
    assert_eq!(url.password().map(Secret::expose), Some("trustno2"));
}

#[test]
fn no_secret_is_shown() {
    let text = r#"{ "url": "redis://:trustno1@h?auth=trustno1", "password": "trustno1" }"#;
    let config = file(text).unwrap();
    assert!(!format!("{config:?}").contains("trustno1"), "{config:?}");
    let error = config.into_builder().unwrap_err();
    assert!(!format!("{error} {error:?}").contains("trustno1"), "{error}");
    let error = with(Config::default(), &[("HA_URL", "etcd:/trustno1@h")]).unwrap_err();
    assert!(!format!("{error} {error:?}").contains("trustno1"), "{error}");
    let error = file(r#"{ "url": "etcd://app:trustno1@h@h" }"#).unwrap_err();
    assert!(!error.to_string().contains("trustno1"), "{error}");
}

#[test]
fn what_cannot_be_used_is_an_error_that_names_its_variable() {
    let long = "x".repeat(201);
    for (variable, value, says) in [
        ("HA_URL", "", "empty"),
        ("HA_URL", "box-1:2379", "scheme"),
        ("HA_NAMESPACE", "_ha", "kept for the toolkit"),
        ("HA_NODE", long.as_str(), "at most 200 bytes"),
        ("HA_TTL", "10", "unit"),
        ("HA_TTL", "ten s", "write it like 10s"),
        ("HA_CONNECT_TIMEOUT", "10", "write it like 10s"),
        ("HA_REQUIRE", "planets", "one of threads, processes, hosts"),
        ("HA_EXCLUSIVE_IDENTITY", "maybe", "true or false"),
        ("HA_CAPABILITIES", "timers,,rules", "must not be empty"),
        ("HA_NAMESPACE", " \n", "must not be empty"),
        ("HA_PASSWORD", "\n", "empty"),
        ("HA_TTL", "0s", "between"),
        ("HA_TTL", "25h", "between"),
        ("HA_PASSWORD", "", "empty"),
    ] {
        let error = with(Config::default(), &[(variable, value)]).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidInput);
        let message = error.to_string();
        assert!(message.contains(variable) && message.contains(says), "{variable}={value:.20}: {message}");
    }
}

#[test]
fn what_a_file_says_wrongly_is_refused_and_its_field_named() {
    for (text, says) in [
        (r#"{ "uri": "memory:" }"#, "unknown field `uri`"),
        (r#"{ "url": "memory" }"#, "`url`: "),
        (
            r#"{ "ttl": 10 }"#,
            "`ttl`: invalid type: integer `10`, expected a number with its unit, in quotes, like \"10s\"",
        ),
        (r#"{ "ttl": "10" }"#, "`ttl`: a duration needs a unit; write it like 10s"),
        (r#"{ "ttl": "1mo" }"#, "`ttl`: a duration has whole numbers with the units"),
        (r#"{ "connect_timeout": "soon" }"#, "`connect_timeout`: "),
        (r#"{ "node": "" }"#, "`node`: a name must not be empty"),
        (r#"{ "node": 7 }"#, "`node`: invalid type"),
        (r#"{ "node": "a", "node": "b" }"#, "duplicate field `node`"),
        (r#"{ "require": "planets" }"#, "`require`: it is one of threads, processes, hosts"),
        (r#"{ "capabilities": ["", "b"] }"#, "`capabilities`: a name must not be empty"),
        (r#"{ "password": "x", "password_file": "/y" }"#, "keep one of them"),
    ] {
        let error = file(text).unwrap_err().to_string();
        assert!(error.contains(says) && error.contains("line 1 column"), "{text}: {error}");
    }
    assert!(file("{}").unwrap().url.is_none(), "everything has a default but the url");
    let error = file(r#"{ "password": 8146 }"#).unwrap_err().to_string();
    assert!(error.contains("write it in quotes") && !error.contains("8146"), "{error}");
}

#[test]
fn yaml_and_toml_say_the_same_also_within_a_bigger_file() {
    #[derive(serde::Deserialize)]
    struct Service {
        port: u16,
        #[serde(flatten)]
        ha: Config,
    }
    let is_right = |config: &Config| {
        assert_eq!(config.url.as_ref().unwrap().to_string(), "etcd://h1,h2");
        assert_eq!((config.node.as_deref(), config.ttl), (Some("007"), Some(Duration::from_secs(90))));
        assert_eq!(
            (config.namespace.as_deref(), &config.capabilities[..]),
            (None, &["timers".to_owned()][..])
        );
    };
    let yaml = "url: etcd://h1, h2\r\nnode: \"007\"\r\nnamespace:\r\nttl: 1m30s\r\ncapabilities: timers\r\n";
    is_right(&serde_yaml_ng::from_str(yaml).unwrap());
    is_right(&serde_yaml_ng::from_str(&yaml.replace('"', "")).unwrap());
    let service: Service = serde_yaml_ng::from_str(&format!("port: 80\r\n{yaml}")).unwrap();
    assert_eq!(service.port, 80);
    is_right(&service.ha);
    let toml = "url = 'etcd://h1,h2'\nnode = '007'\nttl = '1m30s'\ncapabilities = ['timers']\n";
    is_right(&toml::from_str(toml).unwrap());

    for (yaml, says) in [
        ("node: a\nttl: 10\n", "`ttl`: a duration needs a unit; write it like 10s, 500ms or 1m30s"),
        ("node: a\nrequire: planets\n", "`require`: it is one of"),
        ("url: memory\n", "`url`: "),
    ] {
        let error = serde_yaml_ng::from_str::<Config>(yaml).unwrap_err().to_string();
        assert!(error.contains(says), "{yaml}: {error}");
    }
    let error = toml::from_str::<Config>("ttl = 10").unwrap_err().to_string();
    assert!(error.contains("`ttl`: ") && error.contains("like \"10s\""), "{error}");
}

#[test]
fn what_surrounds_a_setting_in_a_file_or_a_variable_does_not_count() {
    for (before, after) in
        [("", "\n"), ("", "\r"), (" ", "\t"), ("\u{feff}", "\r\n"), ("\"", "\""), ("'", "'\n")]
    {
        let around = |text: &str| format!("{before}{text}{after}");
        let written = ["redis://h", "platform", "box-1", "10s", "hosts"].map(around);
        let names = ["HA_URL", "HA_NAMESPACE", "HA_NODE", "HA_TTL", "HA_REQUIRE"];
        let variables: Vec<_> = names.into_iter().zip(written.iter().map(String::as_str)).collect();
        let config = with(Config::default(), &variables).unwrap();
        assert_eq!(config.url.unwrap().to_string(), "redis://h");
        assert_eq!((config.namespace.as_deref(), config.node.as_deref()), (Some("platform"), Some("box-1")));
        assert_eq!((config.ttl, config.require), (Some(Duration::from_secs(10)), Some(Scope::Hosts)));
    }
    let config = with(Config::default(), &[("HA_PASSWORD", " \"s\" \r\n")]).unwrap();
    assert_eq!(config.password.as_ref().map(Secret::expose), Some(" \"s\" "));
}

#[test]
fn a_password_file_is_read_without_its_final_line_break() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str, content: &[u8]| {
        let path = folder.path().join(name);
        std::fs::write(&path, content).unwrap();
        path.to_str().unwrap().to_owned()
    };
    let url = ("HA_URL", "redis://h");
    let read =
        |path: &str| with(Config::default(), &[url, ("HA_PASSWORD_FILE", path)]).unwrap().into_builder();
    let (_, url_of) = read(&file("secret", b"trustno1\n")).unwrap();
    assert_eq!(url_of.password().map(Secret::expose), Some("trustno1"));

    let missing = folder.path().join("missing");
    for (path, says) in [
        (missing.to_str().unwrap(), "No such file"),
        (folder.path().to_str().unwrap(), "directory"),
        (&file("empty", b"\n"), "it is empty"),
        (&file("bytes", b"trustno1\xff"), "UTF-8"),
        (&file("long", &vec![b'x'; 1 << 17]), "more than 65536 bytes"),
    ] {
        let error = read(path).unwrap_err();
        let message = error.to_string();
        assert!(message.contains(path) && message.contains(says), "{message}");
        assert!(!format!("{error:?}").contains("trustno1"), "{error:?}");
    }
    // Entry points of containers read the file themselves, and leave both set.
    let both = [url, ("HA_PASSWORD_FILE", "/missing"), ("HA_PASSWORD", "trustno2")];
    let (_, url_of) = with(Config::default(), &both).unwrap().into_builder().unwrap();
    assert_eq!(url_of.password().map(Secret::expose), Some("trustno2"));
}

#[test]
fn a_store_is_never_chosen_by_default() {
    let error = Config::default().into_builder().unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InvalidInput);
    assert!(error.to_string().contains("HA_URL"), "{error}");
}
