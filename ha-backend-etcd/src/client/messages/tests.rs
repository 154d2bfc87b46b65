//! `protoc --encode` makes the same bytes of these messages, with etcd's published `rpc.proto`.

use super::*;

/// The header of each answer. Its bytes have one more field, which is skipped.
const HEADER: Header = Header { cluster_id: 300, revision: 7, raft_term: 2 };

#[track_caller]
fn says<M: Method + fmt::Debug>(message: M, bytes: &[u8]) {
    assert_eq!(message.encode_to_vec(), bytes, "{message:?}");
}

#[track_caller]
fn hears<M: Message + Default + PartialEq + fmt::Debug>(bytes: &[u8], message: M) {
    assert_eq!(M::decode(bytes).unwrap(), message);
}

fn kv() -> KeyValue {
    KeyValue { key: b"k".into(), create_revision: 3, mod_revision: 4, value: b"v".into(), lease: 5 }
}

#[test]
fn reads() {
    let request = RangeRequest {
        key: b"a".into(),
        range_end: b"b".into(),
        limit: 3,
        revision: 4,
        sort_order: SortOrder::Descend.into(),
        sort_target: SortTarget::Create.into(),
        serializable: true,
        keys_only: true,
        min_create_revision: 5,
        max_create_revision: 6,
    };
    says(request, b"\n\x01a\x12\x01b\x18\x03 \x04(\x020\x028\x01@\x01`\x05h\x06");
    hears(
        b"\n\t\x08\xac\x02\x10\t\x18\x07 \x02\x12\x0e\n\x01k\x10\x03\x18\x04 \x02*\x01v0\x05\x18\x01 \x01",
        RangeResponse { header: Some(HEADER), kvs: vec![kv()], more: true },
    );
}

#[test]
fn transactions() {
    let compare = |result: CompareResult, target: CompareTarget, key: &[u8], with| Compare {
        result: result.into(),
        target: target.into(),
        key: key.into(),
        with: Some(with),
    };
    let part = TxnRequest {
        failure: vec![Op::Range(RangeRequest { key: b"r".into(), ..RangeRequest::default() }).into()],
        ..TxnRequest::default()
    };
    let request = TxnRequest {
        compare: vec![
            compare(CompareResult::Equal, CompareTarget::Mod, b"a", CompareWith::ModRevision(1)),
            compare(CompareResult::Greater, CompareTarget::Create, b"b", CompareWith::CreateRevision(0)),
            compare(CompareResult::Equal, CompareTarget::Version, b"c", CompareWith::Version(2)),
        ],
        success: vec![
            Op::Put(PutRequest { key: b"p".into(), value: b"v".into(), lease: 8, ignore_lease: false })
                .into(),
            Op::Put(PutRequest { key: b"q".into(), ignore_lease: true, ..PutRequest::default() }).into(),
            Op::DeleteRange(DeleteRangeRequest { key: b"d".into() }).into(),
            Op::Txn(part).into(),
        ],
        failure: Vec::new(),
    };
    says(
        request,
        b"\n\x07\x10\x02\x1a\x01a0\x01\n\t\x08\x01\x10\x01\x1a\x01b(\0\n\x05\x1a\x01c \x02\
          \x12\n\x12\x08\n\x01p\x12\x01v\x18\x08\x12\x07\x12\x05\n\x01q0\x01\x12\x05\x1a\x03\n\x01d\
          \x12\t\"\x07\x1a\x05\n\x03\n\x01r",
    );
    let found = RangeResponse { header: None, kvs: vec![kv()], more: false };
    let put = Done { header: Some(Header { revision: 7, ..Header::default() }) };
    let part = TxnResponse { succeeded: true, ..TxnResponse::default() };
    let answers = [
        OpAnswer::Range(found),
        OpAnswer::Put(put),
        OpAnswer::DeleteRange(Done::default()),
        OpAnswer::Txn(part),
    ];
    let responses = answers.into_iter().map(|response| ResponseOp { response: Some(response) });
    hears(
        b"\n\t\x08\xac\x02\x10\t\x18\x07 \x02\x10\x01\
          \x1a\x12\n\x10\x12\x0e\n\x01k\x10\x03\x18\x04 \x02*\x01v0\x05\
          \x1a\x06\x12\x04\n\x02\x18\x07\x1a\x04\x1a\x02\x10\x01\x1a\x04\"\x02\x10\x01",
        TxnResponse { header: Some(HEADER), succeeded: true, responses: responses.collect() },
    );
}

#[test]
fn leases() {
    says(LeaseGrantRequest { ttl: 10, id: 77 }, b"\x08\n\x10M");
    says(LeaseKeepAliveRequest { id: 77 }, b"\x08M");
    says(LeaseRevokeRequest { id: 77 }, b"\x08M");
    // The answers to a grant and to a renewal have the same fields.
    let granted = LeaseResponse { header: Some(HEADER), id: 77, ttl: 12 };
    hears(b"\n\t\x08\xac\x02\x10\t\x18\x07 \x02\x10M\x18\x0c", granted);
    hears(b"\n\t\x08\xac\x02\x10\t\x18\x07 \x02", Done { header: Some(HEADER) });
}

#[test]
fn watches() {
    let create =
        WatchCreateRequest { key: b"a".into(), range_end: b"b".into(), start_revision: 6, watch_id: 3 };
    let order = |order| WatchRequest { order: Some(order) };
    says(order(WatchOrder::Create(create)), b"\n\n\n\x01a\x12\x01b\x18\x068\x03");
    says(order(WatchOrder::Cancel(WatchCancelRequest { watch_id: 3 })), b"\x12\x02\x08\x03");
    says(order(WatchOrder::Progress(WatchProgressRequest {})), b"\x1a\0");
    let gone = KeyValue { key: b"k".into(), mod_revision: 4, ..KeyValue::default() };
    let answer = WatchResponse {
        header: Some(HEADER),
        watch_id: 3,
        created: true,
        canceled: true,
        compact_revision: 6,
        cancel_reason: "no".into(),
        events: vec![
            Event { kind: EventType::Delete.into(), kv: Some(gone) },
            Event { kind: EventType::Put.into(), kv: Some(kv()) },
        ],
    };
    hears(
        b"\n\t\x08\xac\x02\x10\t\x18\x07 \x02\x10\x03\x18\x01 \x01(\x062\x02no\
          Z\t\x08\x01\x12\x05\n\x01k\x18\x04Z\x10\x12\x0e\n\x01k\x10\x03\x18\x04 \x02*\x01v0\x05",
        answer,
    );
}

#[test]
fn logins_and_versions() {
    let login = AuthenticateRequest { name: "app".into(), password: "pw".into() };
    assert!(!format!("{login:?}").contains("pw"), "{login:?}");
    says(login, b"\n\x03app\x12\x02pw");
    hears(
        b"\n\t\x08\xac\x02\x10\t\x18\x07 \x02\x12\x03t.1",
        AuthenticateResponse { header: Some(HEADER), token: "t.1".into() },
    );
    says(StatusRequest {}, b"");
    let status = StatusResponse {
        header: Some(HEADER),
        version: "3.5.16".into(),
        size: 9,
        errors: Vec::new(),
        size_in_use: 5,
        quota: 16,
    };
    hears(b"\n\t\x08\xac\x02\x10\t\x18\x07 \x02\x12\x063.5.16\x18\t\x48\x05\x60\x10", status);
}
