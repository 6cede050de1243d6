//! Sizes, offsets and numbers as the C compiler sees them are those that this
//! crate was compiled with.

mod common;

use std::fmt::Write;
use std::mem::{offset_of, size_of};

use pontoon::*;

/// A C expression and the number that Rust has for it.
type Fact = (String, i128);

macro_rules! structs {
    ($($name:ident { $($field:ident),* })*) => {
        vec![$(
            (format!("sizeof(struct {})", stringify!($name)), size_of::<$name>() as i128),
            $((
                format!("offsetof(struct {}, {})", stringify!($name), stringify!($field)),
                offset_of!($name, $field) as i128,
            ),)*
        )*]
    };
}

macro_rules! numbers {
    ($($name:ident)*) => { vec![$((stringify!($name).to_string(), $name as i128),)*] };
}

macro_rules! statuses {
    ($($c:ident $rust:ident $number:literal)*) => { vec![$({
        assert_eq!(PontoonStatus::$rust as i128, $number, "a status has another number than before");
        (stringify!($c).to_string(), $number)
    },)*] };
}

fn facts() -> Vec<Fact> {
    let structs: Vec<Fact> = structs! {
        PontoonBytes { data, len }
        PontoonConfig {
            struct_size, id, voters, voters_len, seed, profile, max_inflight, election_timeout_ms_min,
            election_timeout_ms_max, heartbeat_interval_ms, coalesce_ms, max_append_bytes, snapshot_chunk_bytes,
            trace_events, whole_state, snapshots_by_reference, read_lease, without_identity, incarnation
        }
        PontoonSnapshot { index, term, data, members }
        PontoonStored {
            struct_size, term, voted_for, has_vote, is_loaded, snapshot, entries_from, entries, entries_len, whole_state,
            whole_snapshot, commit_index
        }
        PontoonSave { group, change }
        PontoonStep { struct_size, deadline_ms, ready, reserved }
        PontoonStarted { struct_size, index, term }
        PontoonState {
            struct_size, id, term, role, has_leader, leader, commit_index, delivered_index, stable_index, last_index,
            last_term, snapshot_index, snapshot_term, log_bytes
        }
        PontoonPeer { id, match_index, next_index, mode, is_active, is_caught_up, reserved }
        PontoonRead { read, index, has_index, reserved }
        PontoonReads { struct_size, reads, reads_len }
        PontoonMessage { to, ticket, is_reply, kind, data }
        PontoonWork { struct_size, sequence, early, early_len, persist, messages, messages_len }
        PontoonEarly { struct_size, messages, messages_len }
        PontoonLoad { struct_size, first_index, last_index }
        PontoonEntries { struct_size, entries, entries_len }
        PontoonEntry { index, term, kind, reserved, data }
        PontoonApply { struct_size, snapshot, entries, entries_len }
        PontoonEvent { kind, role, has_peer, reserved, peer, term, index, log_term, last, digest }
        PontoonEvents { struct_size, events, events_len, lost }
        PontoonMessageInfo {
            struct_size, from, to, kind, is_reply, term, index, log_term, entries_len, entries_term, commit_index, ok,
            reserved
        }
        PontoonIdentity {
            struct_size, storage_id, cluster_id, is_waiting, is_rejected, untrusted, untrusted_len, conflicts
        }
        PontoonLosses { struct_size, needs_recovery, reserved, rolled_back, rolled_back_len }
        PontoonCallbacks { struct_size, persist, send, apply }
    };
    let numbers: Vec<Fact> = numbers! {
        PONTOON_TEXT_RELEASE PONTOON_ABI_VERSION PONTOON_COMMAND_BYTES_MAX PONTOON_MESSAGE_BYTES_MAX PONTOON_VOTERS_MAX
        PONTOON_DELIVERY_BEST_EFFORT PONTOON_DELIVERY_ORDERED PONTOON_DELIVERY_REPORTED
        PONTOON_DONE PONTOON_PROFILE_LAB PONTOON_PROFILE_SERVICE PONTOON_READY_WORK PONTOON_READY_APPLY PONTOON_READY_EVENTS PONTOON_READY_READS PONTOON_READY_IDENTITY
        PONTOON_READY_LOAD PONTOON_ENTRY_OMITTED
        PONTOON_READY_EARLY PONTOON_ROLE_PRE_CANDIDATE PONTOON_ENTRY_CHANGE PONTOON_SEAT_VOTER PONTOON_SEAT_OUTGOING PONTOON_SEAT_LEARNER
        PONTOON_SEAT_DEMOTED PONTOON_SEAT_REMOVED PONTOON_PEER_PROBE PONTOON_PEER_REPLICATE PONTOON_PEER_SNAPSHOT
        PONTOON_EVENT_MEMBER PONTOON_MESSAGE_TIMEOUT_NOW PONTOON_MESSAGE_READ_INDEX PONTOON_MESSAGE_PRE_VOTE
        PONTOON_ROLE_FOLLOWER PONTOON_ROLE_CANDIDATE PONTOON_ROLE_LEADER PONTOON_ENTRY_COMMAND PONTOON_ENTRY_NOOP
        PONTOON_EVENT_TIMEOUT PONTOON_EVENT_TIMER_RESET PONTOON_EVENT_ROLE_CHANGE PONTOON_EVENT_VOTE PONTOON_EVENT_APPEND
        PONTOON_EVENT_TRUNCATE PONTOON_EVENT_PERSIST PONTOON_EVENT_COMMIT PONTOON_EVENT_APPLY PONTOON_EVENT_SNAPSHOT PONTOON_EVENT_INSTALL
        PONTOON_MESSAGE_APPEND_ENTRIES PONTOON_MESSAGE_REQUEST_VOTE PONTOON_MESSAGE_INSTALL_SNAPSHOT
    };
    let statuses: Vec<Fact> = statuses! {
        PONTOON_OK PontoonOk 0
        PONTOON_ERR_NULL PontoonErrNull 1
        PONTOON_ERR_BAD_HANDLE PontoonErrBadHandle 2
        PONTOON_ERR_KILLED PontoonErrKilled 3
        PONTOON_ERR_REENTRY PontoonErrReentry 4
        PONTOON_ERR_PANIC PontoonErrPanic 5
        PONTOON_ERR_CONFIG PontoonErrConfig 6
        PONTOON_ERR_DECODE PontoonErrDecode 7
        PONTOON_ERR_VERSION PontoonErrVersion 8
        PONTOON_ERR_TOO_LARGE PontoonErrTooLarge 9
        PONTOON_ERR_NOT_LEADER PontoonErrNotLeader 10
        PONTOON_ERR_UNKNOWN_PEER PontoonErrUnknownPeer 11
        PONTOON_ERR_OUT_OF_RANGE PontoonErrOutOfRange 12
        PONTOON_ERR_NO_WORK PontoonErrNoWork 13
        PONTOON_ERR_WORK_OUTSTANDING PontoonErrWorkOutstanding 14
        PONTOON_ERR_STORAGE PontoonErrStorage 15
        PONTOON_ERR_STRUCT_SIZE PontoonErrStructSize 16
        PONTOON_ERR_BUSY PontoonErrBusy 17
        PONTOON_ERR_MEMBERS PontoonErrMembers 18
        PONTOON_ERR_SNAPSHOT PontoonErrSnapshot 19
        PONTOON_ERR_TRUNCATED PontoonErrTruncated 20
    };
    let types = vec![
        ("sizeof(PontoonStatus)".to_string(), size_of::<PontoonStatus>() as i128),
        ("sizeof(PontoonNode)".to_string(), size_of::<PontoonNode>() as i128),
        ("sizeof(PontoonStore)".to_string(), size_of::<PontoonStore>() as i128),
        (
            "sizeof(enum PontoonStatus)".to_string(),
            size_of::<PontoonStatus>() as i128,
        ),
    ];
    [structs, numbers, statuses, types].concat()
}

#[test]
fn c_sees_what_rust_has() {
    let facts = facts();
    let mut program = String::from("#include <stdio.h>\n#include \"pontoon.h\"\nint main(void) {\n");
    for (expression, _) in &facts {
        writeln!(program, "    printf(\"%lld\\n\", (long long)({expression}));").unwrap();
    }
    program.push_str("    return 0;\n}\n");
    let dir = common::scratch("layout");
    std::fs::write(dir.join("layout.c"), program).unwrap();

    for (compiler, standard) in [
        (common::cc as fn() -> _, "-std=c99"),
        (common::cc, "-std=c17"),
        (common::cc, "-std=c23"),
        (common::cxx, "-std=c++17"),
        (common::cxx, "-std=c++26"),
    ] {
        let mut compile = compiler();
        if standard.contains("++") {
            if !common::has_cxx() {
                common::not_checked("the struct layouts in C++; install g++");
                continue;
            }
            compile.args(["-x", "c++"]);
        }
        let binary = dir.join(format!("layout{standard}"));
        common::run(compile.arg(standard).arg(dir.join("layout.c")).arg("-o").arg(&binary));
        let output = common::run(&mut std::process::Command::new(&binary));
        let seen: Vec<i128> = output.lines().map(|line| line.parse().unwrap()).collect();
        assert_eq!(seen.len(), facts.len());
        for ((expression, rust), c) in facts.iter().zip(seen) {
            assert_eq!(*rust, c, "{standard}: {expression}");
        }
    }
}
