//! Tests of the public handle, on the backend in memory.

mod losses;
mod reasons;
