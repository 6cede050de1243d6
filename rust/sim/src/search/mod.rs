//! Breadth first through every order of events within small bounds, on the
//! real core, with all safety properties checked in every state. Timers fire
//! when the search says so: time is not a part of a state.
//!
//! A message that stays under way is a message that is lost, so none is lost
//! expressly. Only the first election is always that of the first server: the
//! others differ from it in name alone. When a server of a service stands for election,
//! all others miss their leader, too: otherwise they would refuse to vote, and a refusal
//! does no more than a message that is lost.

mod digest;
mod service;
mod step;
mod world;

use std::collections::HashSet;
use std::time::Instant;

use crate::invariant::Violation;
pub use service::{Completed, ServiceBounds};
use world::World;

/// How far the search goes.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Servers, also those that join the cluster later.
    pub servers: usize,
    /// The first voters; 0: all servers are.
    pub founders: usize,
    /// Whether they have the service profile: a leader's no-op, PreVote, members that change.
    pub service: bool,
    /// Events from the start.
    pub depth: usize,
    /// Election timers that fire.
    pub elections: u8,
    /// Commands.
    pub proposals: u8,
    /// Heartbeat timers that fire.
    pub heartbeats: u8,
    /// Crashes, each with a restart at once.
    pub crashes: u8,
    /// Messages that arrive twice.
    pub duplicates: u8,
    /// Membership changes that somebody begins: one more server, one less, the leader
    /// itself, or two exchanged by joint consensus. Each takes effect on a server when its
    /// host answers, whenever that is.
    pub changes: u8,
    /// Snapshots.
    pub snapshots: u8,
    /// Transfers of leadership.
    pub transfers: u8,
    /// Messages under way at once; states with more are not visited.
    pub inflight: usize,
    /// States at which the search gives up.
    pub states_max: usize,
    /// Seconds after which it does.
    pub seconds_max: u64,
}

impl Default for Bounds {
    fn default() -> Bounds {
        Bounds {
            servers: 3,
            founders: 0,
            service: false,
            depth: 100,
            elections: 2,
            proposals: 1,
            heartbeats: 0,
            crashes: 1,
            duplicates: 0,
            changes: 0,
            snapshots: 0,
            transfers: 0,
            inflight: 4,
            states_max: 40_000_000,
            seconds_max: 600,
        }
    }
}

impl Bounds {
    fn founders(&self) -> usize {
        match self.founders {
            0 => self.servers,
            founders => founders.min(self.servers),
        }
    }
}

/// What a search found.
#[derive(Clone, Debug)]
pub struct Found {
    /// Different states.
    pub states: usize,
    /// Events on the way to the farthest of them.
    pub depth: usize,
    /// Nothing within the bounds is left.
    pub complete: bool,
    /// The first violation, with the shortest list of events that leads to it.
    pub violation: Option<(Violation, Vec<String>)>,
}

/// How a state was reached: from which, and by which of its events.
#[derive(Clone, Copy)]
struct Node {
    parent: u32,
    event: u16,
}

/// Searches within `bounds`.
pub fn search(bounds: &Bounds) -> Found {
    search_service(bounds, &ServiceBounds::default()).0
}

/// Like [`search`], with further events for which [`Bounds::service`] must be set.
pub fn search_service(bounds: &Bounds, service: &ServiceBounds) -> (Found, Completed) {
    let mut completed = Completed::default();
    let mut root = World::new(bounds, service);
    let found = match root.establish() {
        Ok(()) => explore(root, bounds, &mut completed),
        Err(violation) => Found {
            states: 0,
            depth: 0,
            complete: false,
            violation: Some((violation, vec!["S1 is elected without any fault".into()])),
        },
    };
    (found, completed)
}

fn explore(root: World, bounds: &Bounds, completed: &mut Completed) -> Found {
    let begin = Instant::now();
    let mut seen = HashSet::from([root.digest()]);
    let mut nodes = vec![Node { parent: 0, event: 0 }];
    let (mut at, mut depth, mut level_end) = (0, 0, 1);
    let found = |nodes: &Vec<Node>, depth, complete, violation| Found {
        states: nodes.len(),
        depth,
        complete,
        violation,
    };
    while at < nodes.len() {
        if at == level_end {
            (depth, level_end) = (depth + 1, nodes.len());
        }
        let late = at % 1024 == 0 && begin.elapsed().as_secs() >= bounds.seconds_max;
        if depth >= bounds.depth || nodes.len() >= bounds.states_max || late {
            return found(&nodes, depth, false, None);
        }
        let world = replay(&root, &nodes, at, None);
        for (event, step) in world.events(bounds).into_iter().enumerate() {
            let mut next = world.clone();
            if let Err(violation) = next.step(step) {
                let mut lines = Vec::new();
                let world = replay(&root, &nodes, at, Some(&mut lines));
                lines.push(world.describe(step));
                return found(&nodes, depth + 1, false, Some((violation, lines)));
            }
            if next.is_within(bounds) && seen.insert(next.digest()) {
                next.count_completed(completed);
                nodes.push(Node {
                    parent: at as u32,
                    event: event as u16,
                });
            }
        }
        at += 1;
    }
    found(&nodes, depth, true, None)
}

/// The state of a node, by doing again what led to it.
fn replay(root: &World, nodes: &[Node], at: usize, mut lines: Option<&mut Vec<String>>) -> World {
    let mut path = Vec::new();
    let mut here = at;
    while here != 0 {
        path.push(nodes[here].event);
        here = nodes[here].parent as usize;
    }
    let mut world = root.clone();
    for event in path.into_iter().rev() {
        let step = world.events(root.bounds())[usize::from(event)];
        if let Some(lines) = &mut lines {
            lines.push(world.describe(step));
        }
        world.step(step).expect("it held the first time");
    }
    world
}
