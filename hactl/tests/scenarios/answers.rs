//! What `hactl` tells an operator is true.

crate::scenarios! {}
