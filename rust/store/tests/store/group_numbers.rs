//! A server that loads one group and saves another must not overwrite its log after a restart.

use pontoon_core::{Config, Raft, Restored};
use pontoon_store::simulated::Disk;
use pontoon_store::{Batch, Error, Store};

use crate::kit::*;

/// Runs an only server from group `loaded`, and saves its election and one command as group `saved`.
fn run(disk: &Disk, config: &Config, loaded: u64, saved: u64) -> Result<(), Error> {
    let mut store = open(disk)?;
    let mut raft = Raft::restore(config.clone(), store.load(loaded)?, 0).unwrap();
    let now_ms = raft.deadline_ms();
    let mut save_all = |raft: &mut Raft| {
        while let Some(work) = raft.take_work(now_ms) {
            if let Some(change) = work.persist {
                let mut batch = Batch::default();
                batch.persist(saved, &change);
                store.save(&mut batch)?;
            }
            raft.work_done(now_ms);
        }
        Ok(())
    };
    raft.tick(now_ms);
    save_all(&mut raft)?;
    raft.propose(now_ms, "command".into()).unwrap();
    save_all(&mut raft)
}

#[test]
fn a_server_that_loads_another_group_than_it_saves_is_stopped() {
    for config in [Config::service(1, vec![1], 0), Config::lab(1, vec![1], 0)] {
        let disk = Disk::default();
        run(&disk, &config, 1, 2).unwrap();
        let log = || open(&disk).unwrap().load(2).unwrap().entries;
        let before = log();
        let error = run(&disk, &config, 1, 2).unwrap_err();
        assert!(error.to_string().contains("the same group number"), "{error}");
        assert_eq!(log(), before);
        run(&disk, &config, 2, 2).unwrap();
        assert!(log().len() > before.len());
    }
}

#[test]
fn a_group_that_was_loaded_or_dropped_can_replace_its_first_entry() {
    let steps: [fn(&mut Store<Disk>); 3] = [
        |store| assert_ne!(store.load(1).unwrap(), Restored::default()),
        |store| assert!(store.load_outline(1).is_ok()),
        |store| store.drop_group(1).unwrap(),
    ];
    for step in steps {
        let (disk, mut model) = (Disk::default(), Model::default());
        let first_entry = |term| entries(term, 1, vec![entry(term, vec![7])]);
        save(&mut open(&disk).unwrap(), &mut model, 1, &first_entry(1));
        let mut store = open(&disk).unwrap();
        step(&mut store);
        for term in [2, 3] {
            save(&mut store, &mut model, 1, &first_entry(term));
        }
        assert_eq!(Model::of(&store, 1), Ok(model));
    }
}
