//! The store, on simulated disks and on real ones.

mod crashes;
mod damage;
mod failures;
mod fixtures;
mod kit;
mod processes;
