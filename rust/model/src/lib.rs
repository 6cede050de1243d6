//! The specification of Pontoon's membership changes, admission and quorums, as a Stateright model.
//! `README.md` says how it relates to the core, and what it omits.
//!
//! | file | job |
//! |---|---|
//! | `rules` | the safety rules, each of which can be switched off |
//! | `scope` | the configurations and bounds of one check |
//! | `state` | servers and logs |
//! | `quorum` | which replies elect a leader, commit an entry and admit a disk |
//! | `steps` | what can happen, and its effect |
//! | `check` | the properties, and the search |
//! | `reduce` | merges equivalent states; not part of the specification |

mod check;
mod quorum;
mod reduce;
mod rules;
mod scope;
mod state;
mod steps;

pub use check::{Outcome, Violation};
pub use rules::Rule;
pub use scope::Scope;
