//! Tells a commit from the backend's other requests, by their bytes.

/// The kind of request that is a transaction.
const MULTI: i32 = 14;

/// Whether a request, without its length, is a commit: a transaction that writes to a slot.
/// Renewals and barriers touch no slot, and a fence is a single write.
pub(crate) fn is_commit(request: &[u8]) -> bool {
    kind(request) == Some(MULTI) && request.windows(3).any(|part| part == b"/o/")
}

fn kind(request: &[u8]) -> Option<i32> {
    Some(i32::from_be_bytes(request.get(4..8)?.try_into().ok()?))
}
