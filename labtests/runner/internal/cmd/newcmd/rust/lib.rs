//! Your Raft. Start with README.md, and with Figure 2 of the paper.
#![forbid(unsafe_code)]
#![allow(unused_variables, dead_code)] // Remove this line when the skeleton is filled in.

use std::time::Duration;

use pontoon_lab::{Bytes, Host};
use serde::{Deserialize, Serialize};

pontoon_lab::export!(Raft);

/// One server.
struct Raft {
    persistent: Persistent,
    // Your volatile state here (3A, 3B).
}

/// The state that must survive a crash. Save it with `host.persist(&self.persistent)` (3C).
#[derive(Debug, Default, Serialize, Deserialize)]
struct Persistent {
    // Your data here (3A, 3B, 3D).
}

/// One variant for each RPC. Add AppendEntries (3A) and InstallSnapshot (3D).
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Request {
    RequestVote(RequestVoteArgs),
}

/// One variant for each RPC, named as in `Request`.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Reply {
    RequestVote(RequestVoteReply),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct RequestVoteArgs {
    // Your data here (3A, 3B). Use the paper's names: term, last_log_index, ...
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct RequestVoteReply {
    // Your data here (3A).
}

impl pontoon_lab::Raft for Raft {
    type Request = Request;
    type Reply = Reply;
    type State = Persistent;

    /// Creates server `host.me()`. After a crash, `saved` and `snapshot` are what it last persisted.
    fn make(host: &mut Host<Self>, saved: Option<Persistent>, snapshot: Bytes) -> Self {
        // Your code here (3A, 3C, 3D).
        Raft {
            persistent: saved.unwrap_or_default(),
        }
    }

    /// Returns the current term, and whether this server believes that it is the leader.
    fn get_state(&self) -> (u64, bool) {
        // Your code here (3A).
        (0, false)
    }

    /// Starts an election or sends heartbeats if they are due, and returns when to be called next.
    /// It is also called after every other method that takes `host`, so check the time.
    fn tick(&mut self, host: &mut Host<Self>) -> Duration {
        // Your code here (3A).
        host.now() + Duration::from_millis(50)
    }

    /// Handles a request from server `from`.
    fn on_request(&mut self, host: &mut Host<Self>, from: usize, request: Request) -> Reply {
        match request {
            Request::RequestVote(args) => todo!("RequestVote (3A, 3B)"),
        }
    }

    /// Handles the reply to an earlier `host.send(from, request)`. It can be seconds old.
    fn on_reply(&mut self, host: &mut Host<Self>, from: usize, request: Request, reply: Reply) {
        // Your code here (3A, 3B, 3D).
    }

    /// Appends a command to the log and returns its index, or `None` if this server is not the leader.
    fn start(&mut self, host: &mut Host<Self>, command: Bytes) -> Option<u64> {
        // Your code here (3B).
        None
    }

    /// The service's `snapshot` covers all entries through `index`, so the log may drop them.
    fn snapshot(&mut self, host: &mut Host<Self>, index: u64, snapshot: Bytes) {
        // Your code here (3D).
    }
}
