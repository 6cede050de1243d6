//! Which trace events a server keeps. The simulator checks their contents.

use pontoon_core::Event;

use crate::kit::*;

/// The number of lost events and the kept ones, after a follower has applied two entries.
fn events(capacity: usize) -> (u64, Vec<Event>) {
    let mut server = server().tune(|c| c.trace_events = capacity).start();
    server.hears(append(1).entries("1:a 1:b").commit(2));
    let (lost, kept) = server.raft.take_events();
    (lost, kept.collect())
}

#[test]
fn each_step_of_a_follower_has_its_event() {
    use Event::*;
    let (_, all) = events(100);
    let count = |is_kind: fn(&&Event) -> bool| all.iter().filter(is_kind).count();
    assert_eq!(count(|event| matches!(event, Append { first: 1, last: 2, .. })), 1);
    assert_eq!(count(|event| matches!(event, TimerReset { peer: 2 })), 1);
    assert_eq!(count(|event| matches!(event, Persist { term: 1, index: 2, .. })), 1);
    assert_eq!(count(|event| matches!(event, Apply { .. })), 2);
}

#[test]
fn the_capacity_limits_the_events_to_the_latest_ones() {
    let (_, all) = events(100);
    let lost = all.len() - 3;
    assert_eq!(events(3), (lost as u64, all[lost..].to_vec()));
    assert_eq!(events(0), (0, Vec::new()));
}
