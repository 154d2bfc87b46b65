//! The fuzz target of the stored state.

use super::state::tests::sample;
use super::{Object, ObjectId, Version, format};
use crate::{ErrorKind, fuzz};

#[test]
fn a_mutated_state_is_refused_or_survives_another_write() {
    let version = Version::new("uid", 1);
    let decode = |content| format::decode(&Object::new(ObjectId::State, version.clone(), content));
    let valid = format::encode(&sample(), &version);
    fuzz::run(|random| match decode(random.mutate(&valid)) {
        Ok(state) => {
            let again = decode(format::encode(&state, &version).to_vec()).unwrap();
            assert_eq!((again.changes_since(&state).count(), again.sessions), (0, state.sessions));
        }
        Err(error) => assert!(matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Incompatible)),
    });
}
