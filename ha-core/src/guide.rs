//! The released paths of links to the manual. They have no items.

macro_rules! empty {
    ($($module:ident)*) => {$(pub mod $module {})*};
}

empty! {
    tutorial promises choosing guarantees timing fencing failure_modes crashes your_code operating
    steering members partitions work_sets keys workers limits jobs problems defaults
    writing_a_backend
}
