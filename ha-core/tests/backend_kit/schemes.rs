//! The URLs of a backend of another crate, and their options.

use std::sync::Arc;

use ha_core::backend::{self, CustomScheme, UrlOptions};
use ha_core::memory::MemoryBackend;
use ha_core::{Error, ErrorKind, Scheme, StoreUrl};

fn register(scheme: CustomScheme) -> Result<(), Error> {
    backend::register(scheme, |_| Ok(Arc::new(MemoryBackend::new())))
}

#[test]
fn a_registered_scheme_is_parsed_like_a_built_in_one_and_shows_no_secret() {
    assert!(StoreUrl::parse("vaults://h").is_err());
    register(CustomScheme::hosts("vaults", 8200, "vaults://10.0.0.1").tls()).unwrap();
    let url = StoreUrl::parse("\u{feff}Vaults://app:trustno1@a,[::1]:9/x/y?token=trustno1\n").unwrap();
    assert_eq!((url.scheme(), url.scheme_name(), url.is_tls()), (Scheme::Custom, "vaults", true));
    assert_eq!(url.addresses().collect::<Vec<_>>(), [("a", 8200), ("::1", 9)]);
    assert_eq!(url.to_string(), "vaults://app:***@a,[::1]:9/x/y?token=***");
    backend::open_registered(&url).unwrap();
    let refusal = |text| StoreUrl::parse(text).unwrap_err().to_string();
    assert!(refusal("vaults://").ends_with("there is no host; write it like vaults://10.0.0.1"));
    assert!(refusal("vault://h").contains(", vaults"), "the known schemes are listed");
}

#[test]
fn a_name_that_is_taken_or_no_scheme_is_refused() {
    register(CustomScheme::file("once", "once:///a")).unwrap();
    for name in ["once", "redis", "", "Upper", "a b", "1st", "a:"] {
        assert_eq!(
            register(CustomScheme::file(name, "")).unwrap_err().kind(),
            ErrorKind::InvalidInput,
            "{name}"
        );
    }
    assert!(StoreUrl::parse("custom://h").is_err(), "the variant is no scheme");
    let built_in = backend::open_registered(&StoreUrl::parse("redis://h").unwrap());
    assert_eq!(built_in.unwrap_err().kind(), ErrorKind::Unsupported);
}

#[test]
fn the_error_of_an_option_names_it_and_hides_its_value() {
    let url = StoreUrl::parse("redis://h?ca=trustno1").unwrap();
    let options = UrlOptions::new(&url, &["ca"]).unwrap();
    for (error, advice) in [
        (options.choice("ca", &[("on", 1), ("off", 0)]).unwrap_err(), "it is on or off"),
        (options.parse::<u8>("ca", "a number").unwrap_err(), "it is a number"),
        (options.require_tls_for(&["ca"], "rediss:").unwrap_err(), "write rediss:"),
    ] {
        let message = error.to_string();
        assert!(
            message.contains("\"ca\"") && message.contains(advice) && !message.contains("trustno1"),
            "{message}"
        );
    }
}
