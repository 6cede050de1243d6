//! The searches of a running service that `docs/internals/testing.md` describes.

use pontoon_sim::search::{Bounds, ServiceBounds};

fn established(inflight: usize) -> (Bounds, ServiceBounds) {
    let mut service = ServiceBounds::default();
    service.established = true;
    let bounds = Bounds {
        service: true,
        elections: 0,
        proposals: 0,
        crashes: 0,
        inflight,
        ..Bounds::default()
    };
    (bounds, service)
}

pub fn read_during_election() -> (Bounds, ServiceBounds) {
    let (mut bounds, mut service) = established(3);
    bounds.elections = 1;
    service.reads = 1;
    (bounds, service)
}

pub fn transfer_during_command() -> (Bounds, ServiceBounds) {
    let (mut bounds, service) = established(3);
    bounds.proposals = 1;
    bounds.transfers = 1;
    (bounds, service)
}

pub fn wipe_during_command() -> (Bounds, ServiceBounds) {
    let (mut bounds, mut service) = established(2);
    bounds.proposals = 1;
    service.wipe = true;
    (bounds, service)
}
