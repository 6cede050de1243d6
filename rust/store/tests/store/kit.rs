//! What the tests share.

use std::collections::BTreeMap;

use pontoon_core::*;
use pontoon_store::simulated::Disk;
use pontoon_store::{Batch, Error, Options, Store};
use rand::RngExt;
use rand::rngs::SmallRng;

/// Puts the bug named by `PONTOON_MUTANT` back.
pub fn activate_mutant() {
    #[cfg(feature = "mutants")]
    if let Ok(name) = std::env::var("PONTOON_MUTANT") {
        assert!(pontoon_store::mutant::activate(&name), "no mutant is called {name}");
    }
}

/// Small segments, so that a few records fill them.
pub const SMALL: Options = Options { segment_bytes: 4096 };

pub fn open(disk: &Disk) -> Result<Store<Disk>, Error> {
    activate_mutant();
    Store::open_in(disk.clone(), SMALL)
}

/// What a store must hold, by the plain meaning of the changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Model(pub BTreeMap<u64, Restored>);

impl Model {
    pub fn apply(&mut self, group: u64, persist: &Persist) {
        let state = self.0.entry(group).or_default();
        state.hard_state = persist.hard_state;
        state.commit_index = persist.commit_index;
        if let Some(snapshot) = &persist.snapshot {
            let gone = (snapshot.index - base(state)) as usize;
            state.entries.drain(..gone.min(state.entries.len()));
            state.snapshot = Some(snapshot.clone());
        }
        if let Some(delta) = &persist.log {
            state.entries.truncate((delta.from - base(state) - 1) as usize);
            state.entries.extend(delta.entries.iter().cloned());
        }
        self.0.retain(|_, state| *state != Restored::default());
    }

    /// What a store holds of groups 1 to `groups`.
    pub fn of(store: &Store<Disk>, groups: u64) -> Result<Model, Error> {
        let load = |group| Ok((group, store.load(group)?));
        let all = (1..=groups)
            .map(load)
            .collect::<Result<BTreeMap<u64, Restored>, Error>>()?;
        let is_there = |(_, state): &(u64, Restored)| *state != Restored::default();
        Ok(Model(all.into_iter().filter(is_there).collect()))
    }
}

fn base(state: &Restored) -> Index {
    state.snapshot.as_ref().map_or(0, |snapshot| snapshot.index)
}

pub fn entry(term: Term, bytes: Vec<u8>) -> Entry {
    Entry {
        term,
        payload: Payload::Command(bytes.into()),
    }
}

/// New entries, from index `from` on.
pub fn entries(term: Term, from: Index, entries: Vec<Entry>) -> Persist {
    Persist {
        hard_state: HardState {
            term,
            voted_for: Some(2),
        },
        snapshot: None,
        log: Some(LogDelta { from, entries }),
        ..Persist::default()
    }
}

/// A snapshot up to `index`, in place of the entries.
pub fn snapshot(term: Term, index: Index, data: Vec<u8>) -> Persist {
    Persist {
        snapshot: Some(Snapshot {
            index,
            term,
            members: Some(Membership::of(vec![1, 2, 3]).into()),
            data: data.into(),
        }),
        log: None,
        ..entries(term, 0, vec![])
    }
}

pub fn with_commit(persist: Persist, commit_index: Index) -> Persist {
    Persist {
        commit_index,
        ..persist
    }
}

/// Like [`change`], with a commit index somewhere in the log.
pub fn committing_change(rng: &mut SmallRng, state: &Restored) -> Persist {
    let (persist, mut after) = (change(rng, state), Model([(0, state.clone())].into()));
    after.apply(0, &persist);
    let last_index = after
        .0
        .get(&0)
        .map_or(0, |after| base(after) + after.entries.len() as Index);
    with_commit(
        persist,
        last_index
            .saturating_sub(rng.random_range(0..9))
            .max(state.commit_index),
    )
}

/// Any change that fits behind `state`, and leaves its committed entries.
pub fn change(rng: &mut SmallRng, state: &Restored) -> Persist {
    let (base, term) = (base(state), state.hard_state.term + rng.random_range(0..2));
    let last_index = base + state.entries.len() as Index;
    let snapshot = (rng.random_range(0..6) == 0).then(|| Snapshot {
        index: rng.random_range(base + 1..=last_index + 3),
        term,
        members: rng.random::<bool>().then(|| Membership::of(vec![1, 2]).into()),
        data: vec![7; rng.random_range(0..300)].into(),
    });
    let base = snapshot.as_ref().map_or(base, |snapshot| snapshot.index);
    let entry = |rng: &mut SmallRng| Entry {
        term,
        payload: match rng.random_range(0..8) {
            0 => Payload::Noop,
            1 => Payload::Change(Change::new(vec![(rng.random(), Standing::Learner)]).into()),
            _ => Payload::Command(vec![rng.random(); rng.random_range(0..200)].into()),
        },
    };
    Persist {
        hard_state: HardState {
            term,
            voted_for: match state.hard_state {
                HardState {
                    term: same,
                    voted_for: Some(vote),
                } if same == term => Some(vote),
                _ => rng.random::<bool>().then_some(3),
            },
        },
        snapshot,
        log: rng.random::<bool>().then(|| LogDelta {
            from: rng.random_range(base.max(state.commit_index) + 1..=last_index.max(base) + 1),
            entries: (0..rng.random_range(0..6)).map(|_| entry(rng)).collect(),
        }),
        ..Persist::default()
    }
}

/// Saves one change.
pub fn save(store: &mut Store<Disk>, model: &mut Model, group: u64, persist: &Persist) {
    let mut batch = Batch::default();
    batch.persist(group, persist);
    store.save(&mut batch).expect("the disk works");
    model.apply(group, persist);
}
