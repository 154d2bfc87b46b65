//! Which transport carries the requests of a backend.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ha_backend_etcd::client::grpc::Method;
use ha_backend_etcd::client::messages::RangeRequest;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::{Call, Fate, Gateway};
use ha_core::StoreUrl;
use ha_core::spi::{Collection, Page};
use prost::Message as _;

use super::bare::ask;
use super::{Test, site, url};

pub(crate) const TESTS: &[Test] = &[("transports::the_feature_and_the_url_choose_the_decoder", decoder)];

/// Both transports send the same bytes. They differ in a field that only the crate decodes.
fn decoder() {
    let etcd = site::start(Etcd::builder());
    site::runtime().block_on(async {
        let has_crate = cfg!(feature = "etcd-client");
        let wants_own = std::env::var("HA_TEST_ETCD_CLIENT").is_ok_and(|client| client == "own");
        let of_other_tests = url::with_client("");
        for (option, is_crate) in
            [("", has_crate), ("?client=own", false), (&of_other_tests, has_crate && !wants_own)]
        {
            let mut answer = ask(&etcd, RangeRequest { key: b"now".into(), ..RangeRequest::default() }).await;
            answer.header.as_mut().unwrap().revision += 100;
            // The number `count`, as a text.
            let answer = Fate::Answer([&answer.encode_to_vec()[..], b"\x22\0"].concat().into());
            let is_odd = Arc::new(AtomicBool::new(false));
            let rule = Arc::clone(&is_odd);
            let way = Gateway::start(etcd.member(0).client_address(), move |call: &Call<'_>| {
                let is_it = call.path == RangeRequest::PATH && rule.load(Ordering::SeqCst);
                if is_it { answer.clone() } else { Fate::Pass }
            });
            let backend = url::open(&StoreUrl::parse(&format!("etcd://{}{option}", way.address())).unwrap());
            let session = site::session(&*backend, "node").await;
            is_odd.store(true, Ordering::SeqCst);
            let listed = session.list(&Collection::parse(&["c"]).unwrap(), Page::oldest(1)).await;
            if is_crate {
                let refusal = listed.unwrap_err().to_string();
                assert!(refusal.contains("RangeResponse.count"), "{refusal}");
            } else {
                listed.unwrap();
            }
        }
    });
}
