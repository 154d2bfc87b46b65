//! Bounds the memory that an answer takes once it is decoded.
//!
//! An empty entry of a list has two bytes on the wire and about eighty in memory, and `prost` has
//! no limit for their number. So the entries of a long answer are counted before it is decoded.

use tonic::Status;

/// The longest answer. It holds a page of the longest values.
pub(super) const ANSWER_BYTES_MAX: usize = 256 * 1024 * 1024;

/// The most keys, events and results in one answer. A page has a thousand keys, and the end of a
/// session has an event for each entry that it owned.
const PARTS_MAX: usize = 1 << 21;

/// The deepest real answer has seven levels: a read in a commit in the two transactions of a batch.
const DEPTH_MAX: usize = 16;

/// The messages that have lists, or lead to them.
#[derive(Clone, Copy, Debug)]
pub(super) enum Shape {
    Range,
    Txn,
    Operation,
    Watch,
    /// The result of a deletion. Only `etcd-client` decodes its list.
    Deletion,
    /// The status of a member.
    Status,
    /// The time that a lease has left. Only `etcd-client` decodes its list.
    Countdown,
    /// A message without lists.
    Flat,
}

impl Shape {
    /// The shape of the message in the field with this number, if that counts as a part.
    fn part(self, field: usize) -> Option<Self> {
        match (self, field) {
            (Self::Range, 2)
            | (Self::Watch, 11)
            | (Self::Deletion, 3)
            | (Self::Status, 8)
            | (Self::Countdown, 5) => Some(Self::Flat),
            (Self::Txn, 3) => Some(Self::Operation),
            (Self::Operation, 1) => Some(Self::Range),
            (Self::Operation, 3) => Some(Self::Deletion),
            (Self::Operation, 4) => Some(Self::Txn),
            _ => None,
        }
    }
}

/// Refuses an `answer` of the method at `path` if it must not be decoded.
pub(super) fn check(path: &str, answer: &[u8]) -> Result<(), Status> {
    if allows(path, answer) {
        return Ok(());
    }
    Err(Status::internal("the answer has more parts than etcd sends, or is malformed"))
}

fn allows(path: &str, answer: &[u8]) -> bool {
    // Each part has two bytes at least.
    if answer.len() <= 2 * PARTS_MAX {
        return true;
    }
    let shape = match path {
        "/etcdserverpb.KV/Range" => Shape::Range,
        "/etcdserverpb.KV/Txn" => Shape::Txn,
        "/etcdserverpb.Watch/Watch" => Shape::Watch,
        "/etcdserverpb.Maintenance/Status" => Shape::Status,
        "/etcdserverpb.Lease/LeaseTimeToLive" => Shape::Countdown,
        "/etcdserverpb.Cluster/MemberList" => return false,
        _ => Shape::Flat,
    };
    parts(answer, shape, 0).is_some()
}

/// Counts the parts of `message`. `None` if it has too many, or is malformed.
pub(super) fn parts(mut message: &[u8], shape: Shape, depth: usize) -> Option<usize> {
    if matches!(shape, Shape::Flat) {
        return Some(0);
    }
    let mut count = 0;
    while !message.is_empty() {
        let key = varint(&mut message)?;
        // The lowest bits are the wire type of protobuf.
        let length = match key & 7 {
            0 => 1 + message.iter().position(|byte| *byte < 0x80)?,
            1 => 8,
            2 => varint(&mut message)?,
            5 => 4,
            _ => return None,
        };
        let value = message.split_off(..length)?;
        if let Some(inner) = shape.part(key >> 3) {
            if depth == DEPTH_MAX {
                return None;
            }
            count += 1 + parts(value, inner, depth + 1)?;
        }
        if count > PARTS_MAX {
            return None;
        }
    }
    Some(count)
}

fn varint(bytes: &mut &[u8]) -> Option<usize> {
    prost::decode_length_delimiter(bytes).ok()
}

#[cfg(test)]
mod tests {
    use prost::Message;

    use super::{PARTS_MAX, allows};
    use crate::client::grpc::Method;
    use crate::client::messages::{
        Event, KeyValue, RangeRequest, RangeResponse, ResponseOp, TxnRequest, TxnResponse, WatchRequest,
        WatchResponse,
    };

    #[test]
    fn millions_of_events_or_results_are_refused() {
        // Protobuf joins the lists of messages that follow each other.
        let event = WatchResponse { events: vec![Event::default()], ..WatchResponse::default() };
        assert!(!allows(WatchRequest::PATH, &event.encode_to_vec().repeat(PARTS_MAX + 1)));
        let result = TxnResponse { responses: vec![ResponseOp::default()], ..TxnResponse::default() };
        assert!(!allows(TxnRequest::PATH, &result.encode_to_vec().repeat(PARTS_MAX + 1)));
    }

    #[test]
    fn a_page_of_the_longest_values_is_allowed() {
        let kv = KeyValue { value: b"\x12\0".repeat(32 * 1024), ..KeyValue::default() };
        let page = RangeResponse { header: None, kvs: vec![kv], more: true };
        assert!(allows(RangeRequest::PATH, &page.encode_to_vec().repeat(1_000)));
    }
}
