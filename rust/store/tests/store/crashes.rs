//! Power cuts and ended processes, at every moment.

use pontoon_store::Batch;
use pontoon_store::simulated::{Disk, Fate};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::kit::*;

const GROUPS: u64 = 3;

/// One way to lose what was not synced.
fn cut_power(disk: &Disk, rng: &mut SmallRng) {
    let torn_at = rng.random_range(0..=disk.unsynced_sectors());
    let (way, mut nth) = (rng.random_range(0..5), 0);
    disk.cut_power(|| {
        nth += 1;
        match way {
            0 => Fate::Lost,
            1 => Fate::Kept,
            2 if nth <= torn_at => Fate::Kept,
            2 => Fate::Lost,
            _ => [Fate::Lost, Fate::Kept, Fate::Kept, Fate::Garbage][rng.random_range(0..4)],
        }
    });
}

/// Saves random batches until the disk stops; the model before and after the last one.
fn save_until_it_stops(disk: &Disk, rng: &mut SmallRng, mut model: Model) -> (Model, Model) {
    let Ok(mut store) = open(disk) else {
        return (model.clone(), model);
    };
    let mut batch = Batch::default();
    loop {
        let mut next = model.clone();
        if rng.random_range(0..20) == 0 {
            let group = rng.random_range(1..=GROUPS);
            next.0.remove(&group);
            if store.drop_group(group).is_err() {
                return (model, next);
            }
        } else {
            let groups: Vec<u64> = (1..=GROUPS).filter(|_| rng.random()).collect();
            for group in groups {
                let state = next.0.get(&group).cloned().unwrap_or_default();
                let persist = committing_change(rng, &state);
                batch.persist(group, &persist);
                next.apply(group, &persist);
            }
            if store.save(&mut batch).is_err() {
                return (model, next);
            }
        }
        model = next;
        if rng.random_range(0..10) == 0 {
            store.mark_if_idle();
            store.mark_if_idle();
        }
    }
}

#[test]
fn what_was_saved_survives_a_power_cut_at_any_moment() {
    let (mut lost, mut kept) = (0, 0);
    for seed in 0..80 {
        let mut rng = SmallRng::seed_from_u64(seed);
        let (disk, mut model) = (Disk::default(), Model::default());
        for life in 0..6 {
            disk.stop_after(rng.random_range(0..300));
            let (before, with_last) = save_until_it_stops(&disk, &mut rng, model);
            cut_power(&disk, &mut rng);
            let store = open(&disk).unwrap_or_else(|error| panic!("seed {seed}, life {life}: {error}"));
            let found = Model::of(&store, GROUPS).expect("all of it can be read");
            assert!(
                found == before || found == with_last,
                "seed {seed}, life {life}: a batch is lost, or is there in part"
            );
            if before != with_last {
                *if found == before { &mut lost } else { &mut kept } += 1;
            }
            model = found;
            if rng.random() {
                store.close().expect("the disk works");
            }
        }
    }
    assert!(
        lost > 50 && kept > 50,
        "{lost} unfinished batches were lost, {kept} kept"
    );
}

/// A process that ends leaves what it wrote in the system's memory. Whoever reads it there
/// and relies on it must make it durable first.
#[test]
fn what_an_ended_process_left_is_made_durable() {
    let mut kept = 0;
    for operations in 0..60 {
        let disk = Disk::default();
        disk.stop_after(operations);
        let mut rng = SmallRng::seed_from_u64(7);
        let (before, with_last) = save_until_it_stops(&disk, &mut rng, Model::default());
        disk.set_full(false);
        let found = Model::of(&open(&disk).expect("nothing is damaged"), GROUPS).expect("all of it can be read");
        assert!(found == before || found == with_last, "after {operations} operations");
        kept += u32::from(found != before);
        disk.cut_power(|| Fate::Lost);
        let after = Model::of(&open(&disk).expect("nothing is damaged"), GROUPS);
        assert_eq!(after, Ok(found), "after {operations} operations");
    }
    assert!(kept > 5, "{kept} records were written and not synced");
}

/// The first sync after an interrupted mark must be the directory's, in the same process or in the next.
#[test]
fn a_save_after_a_mark_keeps_the_manifest() {
    for operations in 0..8 {
        for restarts in [false, true] {
            let (disk, mut model) = (Disk::default(), Model::default());
            let mut store = open(&disk).expect("an empty disk");
            save(&mut store, &mut model, 1, &entries(1, 1, vec![entry(1, vec![1])]));
            store.mark_if_idle();
            if restarts {
                disk.stop_after(operations);
            }
            store.mark_if_idle();
            if restarts {
                disk.set_full(false);
                store = open(&disk).expect("nothing is corrupt");
            }
            save(&mut store, &mut model, 1, &entries(1, 2, vec![entry(1, vec![2])]));
            disk.cut_power(|| Fate::Lost);
            assert_eq!(open(&disk).and_then(|store| Model::of(&store, 1)), Ok(model));
        }
    }
}

#[test]
fn records_go_on_in_the_place_of_an_unfinished_one() {
    let (disk, mut model) = (Disk::default(), Model::default());
    let mut store = open(&disk).expect("an empty disk");
    save(&mut store, &mut model, 1, &entries(1, 1, vec![entry(1, vec![1; 100])]));
    disk.stop_after(1);
    let mut batch = Batch::default();
    batch.persist(1, &entries(1, 2, vec![entry(1, vec![2; 900])]));
    store.save(&mut batch).expect_err("the simulated machine crashes");
    let mut sectors = 0;
    disk.cut_power(|| {
        sectors += 1;
        if sectors < 8 { Fate::Kept } else { Fate::Lost }
    });
    for index in 2..5 {
        let mut store = open(&disk).expect("only the last record is unfinished");
        assert_eq!(Model::of(&store, 1).as_ref(), Ok(&model));
        save(
            &mut store,
            &mut model,
            1,
            &entries(1, index, vec![entry(1, vec![3; 10])]),
        );
    }
}
