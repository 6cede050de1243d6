//! The store, on simulated disks and on real ones.

mod access;
mod bit_errors;
mod charged_bytes;
mod committed;
mod copies;
mod crashes;
mod damage;
mod descriptors;
mod failures;
mod fixtures;
mod foreign_files;
mod group_numbers;
mod identities;
mod kit;
mod marks;
mod migration;
mod overwrites;
mod page_cache;
mod paths;
mod processes;
mod reads;
mod rotation;
mod shrink;
mod truncation;
mod volume;
