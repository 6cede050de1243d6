use pontoon_core::{Bytes, Entry, HardState, LogDelta, Payload, Persist, Snapshot};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::{Contents, Damage, Disk, Found};

/// A batch that fits behind `contents`.
fn batch(rng: &mut SmallRng, contents: &Contents) -> Persist {
    let last_index = contents.last();
    let term = contents.0.hard_state.term + rng.random_range(0..2);
    let snapshot = (rng.random_range(0..6) == 0 && !contents.0.entries.is_empty()).then(|| Snapshot {
        members: None,
        index: rng.random_range(contents.base() + 1..=last_index),
        term,
        data: Bytes::from(vec![7; rng.random_range(0..300)]),
    });
    let base = snapshot.as_ref().map_or(contents.base(), |snapshot| snapshot.index);
    let entries = (0..rng.random_range(0..5)).map(|_| Entry {
        term,
        payload: match rng.random_range(0..4) {
            0 => Payload::Noop,
            _ => Payload::Command(Bytes::from(vec![rng.random(); rng.random_range(0..90)])),
        },
    });
    let entries: Vec<Entry> = entries.collect();
    Persist {
        hard_state: HardState {
            term,
            voted_for: Some(1 + term % 3),
        },
        snapshot,
        log: rng.random::<bool>().then(|| LogDelta {
            from: rng.random_range(base + 1..=last_index.max(base) + 1),
            entries,
        }),
        ..Persist::default()
    }
}

#[test]
fn after_a_crash_a_batch_is_there_or_not_and_all_before_it_is() {
    let mut rng = SmallRng::seed_from_u64(1);
    let (mut there, mut gone) = ([0; 4], [0; 4]);
    for _ in 0..400 {
        let mut disk = Disk::default();
        let mut durable = Contents::default();
        for _ in 0..40 {
            let persist = batch(&mut rng, &durable);
            let mut with = durable.clone();
            with.write(&persist);
            disk.write(persist);
            if rng.random_range(0..3) > 0 {
                disk.sync();
                assert_eq!(disk.crash(Damage::Dropped), Found::Nothing, "nothing was being written");
                durable = with;
            } else {
                let damage = Damage::draw(&mut rng);
                let survived = disk.crash(damage) == Found::Batch;
                let kind = match damage {
                    Damage::Dropped => 0,
                    Damage::Kept => 1,
                    Damage::Torn(_) => 2,
                    Damage::Scattered(_) => 3,
                };
                *if survived { &mut there[kind] } else { &mut gone[kind] } += 1;
                durable = if survived { with } else { durable };
            }
            assert_eq!(disk.contents(), &durable);
        }
    }
    assert_eq!((there[0], gone[1]), (0, 0));
    assert!(
        there[1] > 100 && gone[0] > 100 && gone[2] > 100 && gone[3] > 100,
        "{there:?} {gone:?}"
    );
    assert!(there[3] > 0, "a small batch may be whole by luck");
}
