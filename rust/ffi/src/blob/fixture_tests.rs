//! States written by released versions decode with their whole content.
//!
//! `fixtures/vN.state` holds [`content`] in format N. Never rewrite these files.

use pontoon_core::{Change, Entry, HardState, Membership, Payload, Restored, Snapshot, Standing};

use super::{Blob, decode};

const ID: u64 = 7;
const SNAPSHOT: &[u8] = b"the service's bytes \xff\x00";
const STATES: [&[u8]; 2] = [include_bytes!("fixtures/v1.state"), include_bytes!("fixtures/v2.state")];

fn content() -> Restored {
    let change = Change {
        context: "address".into(),
        ..Change::new(vec![(4, Standing::Voter), (2, Standing::Removed)])
    };
    let payloads = [
        Payload::Noop,
        Payload::Command((0..=255).collect::<Vec<u8>>().into()),
        Payload::Change(change.into()),
        Payload::Command(Vec::new().into()),
    ];
    let members = Membership {
        learners: vec![4],
        ..Membership::of(vec![2, 3, ID])
    };
    Restored {
        hard_state: HardState {
            term: 302,
            voted_for: Some(3),
        },
        snapshot: Some(Snapshot {
            index: 70_000,
            term: 298,
            members: Some(members.into()),
            data: SNAPSHOT.into(),
        }),
        entries: (299..)
            .zip(payloads)
            .map(|(term, payload)| Entry { term, payload })
            .collect(),
        commit_index: 0,
    }
}

#[test]
fn every_released_format_decodes() {
    for (version, state) in (1..).zip(STATES) {
        assert_eq!(state[4], version);
        assert_eq!(decode(ID, state, SNAPSHOT).unwrap(), content(), "version {version}");
    }
}

/// A change of the encoding needs a new version and a new fixture.
#[test]
fn the_latest_fixture_is_the_current_encoding() {
    assert_eq!(Blob::new(ID, &content()).state(), STATES[STATES.len() - 1]);
}

/// Writes the fixture of the current format. It fails if the fixture exists.
#[test]
#[ignore = "run once for each new format version"]
fn write_fixture() {
    let blob = Blob::new(ID, &content());
    let path = format!(
        "{}/src/blob/fixtures/v{}.state",
        env!("CARGO_MANIFEST_DIR"),
        blob.state()[4]
    );
    std::io::Write::write_all(&mut std::fs::File::create_new(path).unwrap(), blob.state()).unwrap();
}
