//! What the servers of one run have done. A violated property panics, as the cores' own assertions do.

use std::collections::BTreeMap;

use pontoon_core::{Index, Membership, NodeId, Term};

#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    pub upgrades: u64,
    pub downgrades: u64,
    pub elections: u64,
    pub changes: u64,
    pub restores: u64,
    pub reads: u64,
}

impl Counts {
    pub fn has_each(self) -> bool {
        ![
            self.upgrades,
            self.downgrades,
            self.elections,
            self.changes,
            self.restores,
            self.reads,
        ]
        .contains(&0)
    }
}

#[derive(Default)]
pub struct History {
    pub counts: Counts,
    leaders: BTreeMap<Term, NodeId>,
    entries: BTreeMap<Index, Vec<u8>>,
    memberships: BTreeMap<Index, Membership>,
    /// For each read, the last index that any server had applied when it began.
    reads: Vec<Index>,
}

impl History {
    pub fn applied_index(&self) -> Index {
        self.entries.last_key_value().map_or(0, |(index, _)| *index)
    }

    pub fn leader(&self) -> Option<NodeId> {
        self.leaders.values().next_back().copied()
    }

    pub fn members(&self) -> &Membership {
        self.memberships
            .values()
            .next_back()
            .expect("the initial members are recorded")
    }

    pub fn record_leader(&mut self, id: NodeId, term: Term) {
        match self.leaders.insert(term, id) {
            Some(other) => assert_eq!(id, other, "two leaders in term {term}"),
            None => self.counts.elections += 1,
        }
    }

    pub fn record_entry(&mut self, index: Index, entry: Vec<u8>) {
        let first = self.entries.entry(index).or_insert_with(|| entry.clone());
        assert_eq!(*first, entry, "two servers apply different entries at index {index}");
    }

    pub fn record_members(&mut self, index: Index, members: Membership) {
        match self.memberships.insert(index, members.clone()) {
            Some(other) => assert_eq!(members, other, "two servers have different members at index {index}"),
            None => self.counts.changes += u64::from(index > 0),
        }
    }

    /// Returns the number of a new read.
    pub fn begin_read(&mut self) -> u64 {
        self.reads.push(self.applied_index());
        self.reads.len() as u64 - 1
    }

    pub fn record_read(&mut self, read: u64, index: Index) {
        let applied = self.reads[read as usize];
        assert!(
            index >= applied,
            "a stale read at index {index} began after {applied} was applied"
        );
        self.counts.reads += 1;
    }
}
