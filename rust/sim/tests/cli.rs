//! The command line: what it takes, and how it ends.

use std::process::{Command, Output};

fn sim(args: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_pontoon-sim"));
    command.args(args).output().expect("the program starts")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[test]
fn good_seeds_end_well_and_say_so() {
    let output = sim(&["--seeds", "0..3", "--jobs", "2"]);
    assert!(
        output.status.success(),
        "{}{}",
        text(&output.stdout),
        text(&output.stderr)
    );
    let said = text(&output.stdout);
    for word in [
        "3 seeds",
        "simulated hours",
        "cluster-hours",
        "elections",
        "crashes",
        "messages",
    ] {
        assert!(said.contains(word), "{word} is missing: {said}");
    }
    assert!(sim(&["--seed", "1", "--steps", "1000"]).status.success());
    let transcript = text(&sim(&["--seed", "1", "--trace", "--steps", "2000"]).stdout);
    assert!(transcript.contains("starts an election for term 1"), "{transcript}");
}

#[test]
fn help_prints_the_usage() {
    let output = sim(&["--help"]);
    assert!(output.status.success() && text(&output.stdout).contains("--seeds A..B"));
}

#[test]
fn what_makes_no_sense_is_told() {
    let cases: [(&[&str], &str); 7] = [
        (&[], "no seeds were given"),
        (&["--seed"], "--seed needs a value"),
        (&["--seed", "x"], "--seed takes a number, not x"),
        (&["--seeds", "3"], "--seeds takes A..B, not 3"),
        (&["--search", "--reads", "1"], "need --service"),
        (&["--search", "--service", "--wipe", "--servers", "1"], "two servers"),
        (&["--fast"], "unknown option --fast"),
    ];
    for (args, told) in cases {
        let output = sim(args);
        assert_eq!(output.status.code(), Some(2), "{args:?}");
        assert!(
            text(&output.stderr).contains(told),
            "{args:?}: {}",
            text(&output.stderr)
        );
    }
}
