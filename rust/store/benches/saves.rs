//! What a save costs beside the least that it can cost: an overwrite of a zeroed file and a
//! sync. Both take turns on the same disk, so that the ratio means something on a busy
//! machine. `cargo bench -p pontoon-store`; the folder is in TMPDIR, or the argument.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use pontoon_core::HardState;
use pontoon_store::{Batch, Kind, Options, Store};

const COMMAND: [u8; 128] = [7; 128];
const RAW_BYTES: u64 = 16 << 20;

fn main() {
    let argument = std::env::args().skip(1).find(|argument| !argument.starts_with("--"));
    let folder = argument.map_or_else(std::env::temp_dir, PathBuf::from);
    let folder = folder.join(format!("pontoon-store-bench-{}", std::process::id()));
    let mut store = Store::open(&folder, Options::default()).expect("the directory is writable");
    let raw = File::create(folder.join("raw")).expect("the directory is writable");
    raw.write_all_at(&vec![0; RAW_BYTES as usize], 0)
        .expect("the disk has space");
    raw.sync_all().expect("the disk works");

    println!("| entries of 128 B | save, p50 | limit, p50 | ratio | save, p99 |\n|---|---|---|---|---|");
    let (mut batch, mut index, mut offset) = (Batch::default(), 1, 0);
    let hard_state = HardState {
        term: 1,
        voted_for: None,
    };
    for (entries, rounds) in [(1, 4000), (64, 4000), (1024, 1000)] {
        let (mut saves, mut limits) = (Vec::new(), Vec::new());
        let bytes = vec![9; entries * COMMAND.len()];
        for round in 0..rounds {
            saves.push(timed(|| {
                batch.change(1, hard_state, index);
                batch.log(index);
                (0..entries).for_each(|_| batch.entry(1, Kind::Command, &COMMAND));
                store.save(&mut batch).expect("the disk works");
            }));
            index += entries as u64;
            limits.push(timed(|| {
                raw.write_all_at(&bytes, offset).expect("the disk works");
                raw.sync_data().expect("the disk works");
            }));
            offset = (offset + bytes.len() as u64) % (RAW_BYTES - bytes.len() as u64);
            if round % 200 == 199 {
                // As a service does, so that segments are used again.
                batch.change(1, hard_state, index);
                batch.snapshot(index - 1, 1, &[], &[]);
                store.save(&mut batch).expect("the disk works");
            }
        }
        let (save, limit) = (quantile(&mut saves, 0.5), quantile(&mut limits, 0.5));
        let p99 = quantile(&mut saves, 0.99);
        println!(
            "| {entries} | {save:.3} ms | {limit:.3} ms | {:.2} | {p99:.3} ms |",
            save / limit
        );
    }
    std::fs::remove_dir_all(folder).expect("it is there");
}

fn timed(f: impl FnOnce()) -> Duration {
    let start = Instant::now();
    f();
    start.elapsed()
}

/// In milliseconds.
fn quantile(times: &mut [Duration], share: f64) -> f64 {
    times.sort_unstable();
    times[(times.len() as f64 * share) as usize].as_secs_f64() * 1000.0
}
