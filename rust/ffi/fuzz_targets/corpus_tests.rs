//! Replays every input that fuzzing found worth keeping or that ever failed.

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::{TARGETS, Target, is_violation};

/// The kept inputs of a target: one a line, in hex. `rust/fuzz/fuzz.sh` says how to add one.
fn corpus(target: &str) -> Vec<Vec<u8>> {
    let path = format!("{}/tests/corpus/{target}", env!("CARGO_MANIFEST_DIR"));
    let text = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{path}: {error}"));
    let byte = |line: &str, at| u8::from_str_radix(&line[at..at + 2], 16).expect("two hex digits a byte");
    let bytes = |line: &str| (0..line.len()).step_by(2).map(|at| byte(line, at)).collect();
    text.lines().map(bytes).collect()
}

/// Prints the input when the target panics, as a line for the corpus.
struct Named<'a>(&'a str, &'a [u8]);

impl Drop for Named<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let hex: String = self.1.iter().map(|byte| format!("{byte:02x}")).collect();
            eprintln!("target {}, input {hex}", self.0);
        }
    }
}

fn replay((name, target): Target) {
    let mut inputs = corpus(name);
    assert!(inputs.len() >= 10, "{name}: {} inputs", inputs.len());
    let mut rng = SmallRng::seed_from_u64(1);
    inputs.extend((0..500).map(|_| (0..rng.random_range(0..300)).map(|_| rng.random()).collect()));
    for data in &inputs {
        let _named = Named(name, data);
        target(data);
    }
}

macro_rules! replays {
    ($($test:ident $at:literal)*) => { $(
        #[test]
        fn $test() {
            replay(TARGETS[$at]);
        }
    )* };
}

replays! {
    messages_of_the_corpus 0
    states_of_the_corpus 1
    calls_of_the_corpus 2
    threads_of_the_corpus 3
    clusters_of_the_corpus 4
    stores_of_the_corpus 5
}

#[test]
fn only_violations_of_raft_pass_for_such() {
    assert!(is_violation("the leader of term 7 lacks committed entry 3"));
    for defect in [
        "attempt to add with overflow",
        "index out of bounds",
        "a gap before entry 3",
    ] {
        assert!(!is_violation(defect));
    }
}
