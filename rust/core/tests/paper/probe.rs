//! A probe shows which server replies at an address.

use pontoon_core::Probed;

use crate::kit::trio::Trio;

fn is_rejected(probed: Probed, text: &str) -> bool {
    matches!(probed, Probed::Rejected(reason) if reason.contains(text))
}

#[test]
fn a_probe_recognizes_members_and_new_storages() {
    let (mut trio, [leader, follower, _]) = Trio::new(0);
    assert_eq!(trio.probe(leader, follower, follower), Probed::Known);
    assert_eq!(trio.probe(leader, leader, leader), Probed::Known);
    trio.wipe(&[follower]);
    assert_eq!(trio.probe(leader, follower, follower), Probed::NewStorage);
    assert!(trio.identity(leader).untrusted.is_empty());
}

#[test]
fn a_probe_rejects_other_servers_clusters_and_versions() {
    let ((mut trio, [leader, follower, third]), (other, _)) = (Trio::new(0), Trio::new(100));
    assert!(is_rejected(trio.probe(leader, follower, third), "instead of server"));
    trio.disks[follower] = other.disks[follower].clone();
    trio.start(&[follower]);
    assert!(is_rejected(trio.probe(leader, follower, follower), "of cluster"));
    trio.disks[follower] = Default::default();
    trio.start_without_identity(follower);
    assert!(is_rejected(trio.probe(leader, follower, follower), "upgrade it"));
}

#[test]
fn a_server_without_identity_passes_unless_its_term_is_later() {
    let mut trio = Trio::stopped(0, vec![1, 2, 3]);
    trio.disks[2].0.hard_state.term = 5;
    trio.start(&[0]);
    (1..3).for_each(|at| trio.start_without_identity(at));
    assert_eq!(trio.probe(0, 1, 1), Probed::Known);
    assert!(is_rejected(trio.probe(0, 2, 2), "term 5"));
}
