//! The host of a core in tests: a [`Disk`], the steps of a [`Batch`] in the contract's order, and a
//! [`Group`] of servers on a perfect network. The paper tests, the simulator and the search differ
//! only in when they take each step.
#![forbid(unsafe_code)]

mod batch;
mod disk;
mod group;

pub use batch::{Batch, Step, apply, work};
pub use disk::Disk;
pub use group::Group;
