//! The crate's transport against a member without a socket, and against this crate's own messages.

use std::sync::{Arc, Mutex};

use bytes::Bytes;
use futures_util::{FutureExt as _, StreamExt as _, stream};
use ha_core::backend::lock;
use http::{HeaderMap, Request, Response};
use http_body::Frame;
use http_body_util::{BodyExt as _, StreamBody};
use prost::Message;
use tokio::sync::mpsc;
use tonic::body::Body;
use tonic::{GrpcMethod, Status};
use tower::{BoxError, service_fn};

use super::{CrateTransport, PREFIX_BYTES};
use crate::client::transport::{
    Compare, Is, KeyRange, Lease, Read, Renewed, Sort, Step, Transport as _, TxnRequest, WatchAnswer,
    WatchContent, WatchOrder,
};
use crate::client::{grpc as own, messages as wire};
use crate::rollback::Header;

const HEADER: wire::Header = wire::Header { cluster_id: 300, revision: 7, raft_term: 2 };

/// A member that gives the same answer to each request.
struct Member {
    transport: CrateTransport,
    requests: Arc<Mutex<Vec<Request<Body>>>>,
}

impl Member {
    fn answering(message: &[u8]) -> Self {
        Self::sending(framed(message).into())
    }

    /// The body comes in pieces, which do not end where a message ends.
    fn sending(body: Bytes) -> Self {
        let requests = Arc::new(Mutex::new(Vec::new()));
        let received = Arc::clone(&requests);
        let service = service_fn(move |request| {
            lock(&received).push(request);
            let pieces = body.chunks(3.max(body.len() / 7)).map(|piece| Frame::data(body.slice_ref(piece)));
            let ok = Frame::trailers(HeaderMap::from_iter([(Status::GRPC_STATUS, 0.into())]));
            let frames: Vec<_> = pieces.chain([ok]).map(Ok::<_, Status>).collect();
            std::future::ready(Ok::<_, BoxError>(Response::new(Body::new(StreamBody::new(stream::iter(
                frames,
            ))))))
        });
        Self { transport: CrateTransport::new(service), requests }
    }

    fn request(&self) -> Request<Body> {
        lock(&self.requests).pop().unwrap()
    }

    /// The body of the latest request, which has to have ended.
    fn sent(&self) -> Bytes {
        now(self.request().into_body().collect()).unwrap().to_bytes()
    }

    fn first_watch_answer(&self) -> Option<Result<WatchAnswer, Status>> {
        let opening = self.transport.watch(0, KeyRange::default(), mpsc::unbounded_channel().1, None);
        now(now(opening).unwrap().next())
    }
}

fn now<T>(future: impl Future<Output = T>) -> T {
    future.now_or_never().expect("the member answers at once")
}

fn framed(message: &[u8]) -> Vec<u8> {
    [&[0][..], &u32::try_from(message.len()).unwrap().to_be_bytes(), message].concat()
}

/// The field with this `number`, which holds `content`.
fn field(number: u8, content: &[u8]) -> Vec<u8> {
    let mut bytes = vec![number << 3 | 2];
    prost::encode_length_delimiter(content.len(), &mut bytes).unwrap();
    [&bytes, content].concat()
}

#[test]
fn a_request_comes_from_the_crate_with_the_token_and_asks_for_a_leader() {
    let member = Member::answering(b"");
    now(member.transport.read(Read::default(), "t.1".parse().ok())).unwrap();
    let request = member.request();
    // Only generated clients name their method there.
    assert_eq!(request.extensions().get::<GrpcMethod<'_>>().unwrap().method(), "Range");
    assert_eq!(request.headers()["hasleader"], "true");
    assert!(request.headers()["token"] == "t.1" && request.headers()["token"].is_sensitive());
}

#[test]
fn both_transports_encode_a_transaction_alike() {
    let range = KeyRange { key: b"a".into(), end: b"b".into() };
    let bounded = Read { range, limit: 3, created_from: 4, created_to: 5, revision: 6, ..Read::default() };
    let reads =
        [Sort::Name, Sort::Oldest, Sort::Newest].map(|sort| Step::Read(Read { sort, ..bounded.clone() }));
    let put = |lease| Step::Put { key: b"p".into(), value: b"v".into(), lease };
    let when = [Is::CreatedAt(0), Is::ModifiedAt(9), Is::Present].map(|is| Compare { key: b"c".into(), is });
    let part = TxnRequest {
        when: when.into(),
        then: [Lease::None, Lease::Of(8), Lease::Keep].map(put).into(),
        otherwise: reads.into(),
    };
    let one = Step::Read(Read { serializable: true, ..Read::revisions(b"r".into()) });
    let request = TxnRequest { then: vec![Step::Txn(part.clone()), Step::Delete(b"d".into()), one], ..part };
    let member = Member::answering(b"");
    now(member.transport.txn(request.clone(), None)).unwrap();
    assert_eq!(member.sent(), framed(&own::txn(request).encode_to_vec()));
}

#[test]
fn more_orders_than_the_crate_queues_are_sent_in_order() {
    let member = Member::answering(b"");
    let watch = |id| WatchOrder::Watch { id, range: KeyRange { key: b"a".into(), end: b"b".into() } };
    let orders: Vec<_> =
        (0..500).flat_map(|id| [watch(id), WatchOrder::Cancel(id), WatchOrder::Progress]).collect();
    let (sender, receiver) = mpsc::unbounded_channel();
    orders[1..].iter().for_each(|order| sender.send(order.clone()).unwrap());
    let range = KeyRange { key: b"a".into(), end: b"b".into() };
    let mut answers = now(member.transport.watch(0, range, receiver, None)).unwrap();
    let (mut body, mut sent) = (member.request().into_body(), Vec::new());
    while let Some(frame) = body.frame().now_or_never() {
        sent.extend(frame.unwrap().unwrap().into_data().unwrap());
        answers.next().now_or_never();
    }
    let expected = orders.into_iter().flat_map(|order| framed(&own::watch_request(order).encode_to_vec()));
    assert_eq!(sent, expected.collect::<Vec<_>>());
}

#[test]
fn a_renewal_is_one_request_and_tells_cluster_and_term_also_of_an_unknown_lease() {
    for (ttl, is_known) in [(10, true), (0, false)] {
        let member =
            Member::answering(&wire::LeaseResponse { header: Some(HEADER), id: 77, ttl }.encode_to_vec());
        let header = Header { cluster: 300, revision: 7, term: 2 };
        assert_eq!(now(member.transport.keep_alive(77, None)).unwrap(), Renewed { header, is_known });
        assert_eq!(member.sent(), framed(b"\x08M"));
    }
}

#[test]
fn a_renewal_without_an_answer_fails() {
    now(Member::sending(Bytes::new()).transport.keep_alive(77, None)).unwrap_err();
}

#[test]
fn millions_of_parts_are_refused_before_the_crate_decodes_them() {
    let many = |number| field(number, b"").repeat(2_500_000);
    let txn = |answer: &[u8]| now(Member::answering(answer).transport.txn(TxnRequest::default(), None)).err();
    for refusal in [
        now(Member::answering(&many(2)).transport.read(Read::default(), None)).err(),
        txn(&many(3)),
        // The previous keys of a deletion, and the alarms of a member.
        txn(&field(3, &field(3, &many(3)))),
        now(Member::answering(&many(8)).transport.status(None)).err(),
        Member::answering(&many(11)).first_watch_answer().unwrap().err(),
    ] {
        assert!(refusal.unwrap().message().contains("more parts"));
    }
}

#[test]
fn an_answer_beyond_the_default_limit_of_the_crate_is_read() {
    let kv = field(5, &vec![0; 5 << 20]);
    let page = field(2, &kv);
    let (_, found) = now(Member::answering(&page).transport.read(Read::default(), None)).unwrap();
    assert_eq!(found.kvs[0].value.len(), 5 << 20);
    now(Member::answering(&field(3, &field(1, &page))).transport.txn(TxnRequest::default(), None)).unwrap();
    Member::answering(&field(11, &field(2, &kv))).first_watch_answer().unwrap().unwrap();
}

#[test]
fn an_absurd_length_and_half_an_answer_are_refused() {
    for (body, reason) in [(&b"\0\xff\xff\xff\xff"[..], "longer than"), (b"\0\0\0\0\x02\x18", "cut off")] {
        let refusal = now(Member::sending(body.into()).transport.read(Read::default(), None)).unwrap_err();
        assert!(refusal.message().contains(reason), "{refusal}");
    }
}

#[test]
fn an_empty_result_and_an_unknown_event_are_left_out() {
    let answer = now(Member::answering(&field(3, b"")).transport.txn(TxnRequest::default(), None)).unwrap();
    assert!(answer.found.is_empty() && answer.parts.is_empty());
    let event = wire::Event { kind: 7, kv: Some(wire::KeyValue::default()) }.encode_to_vec();
    let answer = Member::answering(&field(11, &event)).first_watch_answer().unwrap().unwrap();
    assert_eq!(answer.content, WatchContent::Events(Vec::new()));
}

#[test]
fn a_refusal_repeats_no_token() {
    let refuse =
        |_| async { Ok::<_, BoxError>(Status::unauthenticated("token t.1 has expired").into_http::<Body>()) };
    let refusal = now(CrateTransport::new(service_fn(refuse)).revoke(77, "t.1".parse().ok())).unwrap_err();
    assert_eq!(refusal.message(), "token *** has expired");
}

mod fuzz_test {
    use ha_core::fuzz;
    use prost::Message as _;

    use super::{HEADER, Member, PREFIX_BYTES, framed, now, own, wire};
    use crate::client::fuzz_test::transaction;
    use crate::client::transport::Transport as _;
    use crate::client::transport::TxnRequest;

    #[test]
    fn both_transports_decode_a_transaction_alike() {
        fuzz::run(|random| {
            let decode = |body: &[u8]| {
                now(Member::sending(body.to_vec().into()).transport.txn(TxnRequest::default(), None))
            };
            let answer = transaction(random, 2);
            let body = framed(&answer.encode_to_vec());
            assert_eq!(decode(&body).unwrap(), own::txn_answer(answer));
            // Only the absence of a panic is checked for a broken prefix.
            drop(decode(&random.mutate(&body[..PREFIX_BYTES])));
            let mutated = random.mutate(&body[PREFIX_BYTES..]);
            if let Ok(answer) = decode(&framed(&mutated)) {
                assert_eq!(answer, own::txn_answer(wire::TxnResponse::decode(&*mutated).unwrap()));
            }
        });
    }

    #[test]
    fn both_transports_decode_events_and_renewals_alike() {
        fuzz::run(|random| {
            let kv =
                Some(wire::KeyValue { key: random.bytes(), mod_revision: 7, ..wire::KeyValue::default() });
            let events =
                random.list(3, |random| wire::Event { kind: random.pick(&[0, 1, 2]), kv: kv.clone() });
            let answer = wire::WatchResponse {
                header: Some(HEADER),
                created: random.flag(),
                canceled: random.flag(),
                events,
                ..Default::default()
            };
            let mutated = random.mutate(&answer.encode_to_vec());
            if let Some(Ok(answer)) = Member::answering(&mutated).first_watch_answer() {
                assert_eq!(answer, own::watch_answer(wire::WatchResponse::decode(&*mutated).unwrap()));
            }
            let mutated =
                random.mutate(&wire::LeaseResponse { header: Some(HEADER), id: 77, ttl: 10 }.encode_to_vec());
            if let Ok(renewed) = now(Member::answering(&mutated).transport.keep_alive(77, None)) {
                assert_eq!(renewed, own::renewed(wire::LeaseResponse::decode(&*mutated).unwrap()));
            }
        });
    }
}
