//! Runs the example `kv` as three processes, kills them, and compares it with docs/rust.md.

#[allow(dead_code, reason = "the example's main is not called")]
#[path = "../examples/kv.rs"]
mod kv;

use std::hash::{BuildHasher, RandomState};
use std::net::{TcpListener, UdpSocket};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, mpsc};
use std::time::{Duration, Instant};
use std::{env, io, thread};

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use tempfile::TempDir;

const GUIDE: &str = include_str!("../../../docs/rust.md");
/// Only a test that fails waits this long.
const STALL: Duration = Duration::from_secs(120);

/// A child process has copies of its parent's sockets until it calls exec. This lock keeps one test from
/// starting a process while another one has a listener open to try a port.
static SOCKETS: Mutex<()> = Mutex::new(());

/// Not a test of its own: the server process. It exits when its parent does.
#[test]
fn child_serves() {
    let Ok(arguments) = env::var("PONTOON_KV_CHILD") else {
        return;
    };
    thread::spawn(|| {
        let _ = io::stdin().read_line(&mut String::new());
        std::process::exit(1);
    });
    kv::run(&arguments.lines().collect::<Vec<_>>()).unwrap();
}

struct Cluster {
    /// Each server's address, and a UDP socket that reserves the port against other runs of these tests.
    addresses: Vec<(String, UdpSocket)>,
    /// The ID of the server at each address.
    ids: [usize; 3],
    processes: [Option<Child>; 3],
    directory: TempDir,
}

impl Cluster {
    /// The ports are below the ephemeral range, so that no connection takes one while its server is down.
    fn new() -> Cluster {
        let _guard = SOCKETS.lock().unwrap();
        let reserve = |port| {
            let address = format!("127.0.0.1:{port}");
            let reservation = UdpSocket::bind(&address).ok()?;
            TcpListener::bind(&address).ok().map(|_| (address, reservation))
        };
        let addresses: Vec<_> = (27000..28000).filter_map(reserve).take(3).collect();
        assert_eq!(addresses.len(), 3, "too few free ports");
        Cluster {
            addresses,
            ids: [1, 2, 3],
            processes: [None, None, None],
            directory: TempDir::new_in(env!("CARGO_TARGET_TMPDIR")).unwrap(),
        }
    }

    fn all(&self) -> String {
        [0, 1, 2].map(|at| self.addresses[at].0.as_str()).join(",")
    }

    fn start(&mut self, at: usize) {
        let _guard = SOCKETS.lock().unwrap();
        let child = Command::new(env::current_exe().unwrap())
            .args(["--nocapture", "--exact", "child_serves"])
            .env(
                "PONTOON_KV_CHILD",
                format!("{}\nserve\n{id}\ndata{id}", self.all(), id = self.ids[at]),
            )
            .current_dir(&self.directory)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .spawn();
        self.processes[at] = Some(child.unwrap());
    }

    /// Sends SIGKILL to all of `servers` before it waits for any.
    fn kill(&mut self, servers: &[usize]) {
        for &at in servers {
            let child = self.processes[at].as_mut().unwrap();
            assert_eq!(child.try_wait().unwrap(), None, "server {} stopped by itself", at + 1);
            child.kill().unwrap();
        }
        for &at in servers {
            self.processes[at].take().unwrap().wait().unwrap();
        }
    }

    fn path(&self, at: usize) -> PathBuf {
        self.directory.path().join(format!("data{}", self.ids[at]))
    }

    /// Deletes the directory of a server that is down, and adds a new server at its address.
    fn replace(&mut self, at: usize) {
        std::fs::remove_dir_all(self.path(at)).unwrap();
        self.ids[at] += 3;
        self.start(at);
        assert_eq!(call(&[&self.all(), "add", &self.ids[at].to_string()]), "OK");
    }

    /// The stored state of a server that is down.
    fn stored(&self, at: usize) -> pontoon_core::Restored {
        let _guard = SOCKETS.lock().unwrap(); // a child would also share the store's lock
        pontoon_store::Store::open_read_only(self.path(at))
            .unwrap()
            .load(1)
            .unwrap()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for child in self.processes.iter_mut().flatten() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// Runs the example's client until a server replies. On a slow machine, that can take longer than the
/// client's own timeout. The reply is never retried.
fn call(arguments: &[&str]) -> String {
    let started = Instant::now();
    loop {
        match kv::run(arguments) {
            Ok(reply) => return reply,
            Err(error) => assert!(started.elapsed() < STALL, "{arguments:?}: {error}"),
        }
    }
}

/// The seed chooses which servers are killed, and after how many writes. It cannot fix the timing.
#[test]
fn no_acknowledged_write_is_lost_when_servers_are_killed() {
    let seed = env::var("SEED").map_or_else(|_| RandomState::new().hash_one(0), |seed| seed.parse().unwrap());
    println!("to repeat the kills: SEED={seed} cargo test -p pontoon-store --test kv");
    let mut rng = SmallRng::seed_from_u64(seed);
    let mut cluster = Cluster::new();
    (0..3).for_each(|at| cluster.start(at));
    let (all, next_key) = (cluster.all(), AtomicUsize::new(0));
    let value = |key: &str| format!("value of {key}");
    let mut keys = Vec::new();

    thread::scope(|scope| {
        let (sender, acknowledged) = mpsc::sync_channel(0);
        for first in 0..3 {
            let (sender, all, next_key) = (sender.clone(), &all, &next_key);
            // Each writer reads its write back from a different server, as long as that one is up.
            let readers = [0, 1, 2]
                .map(|at| cluster.addresses[(first + at) % 3].0.as_str())
                .join(",");
            scope.spawn(move || {
                loop {
                    let key = next_key.fetch_add(1, Ordering::Relaxed).to_string();
                    assert_eq!(call(&[all, "set", &key, &value(&key)]), "OK");
                    assert_eq!(call(&[&readers, "get", &key]), value(&key), "a stale read");
                    if sender.send(key).is_err() {
                        return;
                    }
                }
            });
        }
        drop(sender);
        let mut await_writes = |count| {
            keys.extend((0..count).map(|_| acknowledged.recv_timeout(STALL).expect("writes have stalled")));
            keys.last().unwrap().clone()
        };
        for round in 0..6 {
            let mut latest = await_writes(rng.random_range(1..80));
            let first = rng.random_range(0..3);
            let count = if round % 2 == 0 { 1 } else { rng.random_range(2..=3) };
            let victims: Vec<usize> = (first..first + count).map(|at| at % 3).collect();
            cluster.kill(&victims);
            if count == 1 {
                // The others compact their logs meanwhile, so the victim will need a leader's snapshot.
                latest = await_writes(rng.random_range(120..160));
            }
            victims.iter().for_each(|&at| cluster.start(at));
            let reply = call(&[&cluster.addresses[first].0, "get", &latest]);
            assert_eq!(reply, value(&latest), "a stale read on restarted server {}", first + 1);
        }
    });

    // Every key was acknowledged, because the writers have finished.
    cluster.kill(&[0, 1, 2]);
    assert!((0..3).any(|at| {
        cluster
            .stored(at)
            .snapshot
            .is_some_and(|snapshot| snapshot.index >= 200)
    }));
    (0..3).for_each(|at| cluster.start(at));
    let count = next_key.into_inner();
    thread::scope(|scope| {
        for (address, _) in &cluster.addresses {
            scope.spawn(move || {
                for key in (0..count).map(|key| key.to_string()) {
                    assert_eq!(call(&[address, "get", &key]), value(&key), "on {address}");
                }
            });
        }
    });
    cluster.kill(&[0, 1, 2]);
}

/// Without identities, the two would elect a leader and overwrite the write that both lack.
#[test]
fn a_lagging_server_and_one_with_an_empty_directory_do_not_serve() {
    let mut cluster = Cluster::new();
    (0..3).for_each(|at| cluster.start(at));
    let all = cluster.all();
    assert_eq!(call(&[&all, "set", "key", "old"]), "OK");
    for (address, _) in &cluster.addresses {
        assert_eq!(call(&[address, "get", "key"]), "old");
    }
    cluster.kill(&[0]);
    assert_eq!(call(&[&all, "set", "key", "new"]), "OK");
    cluster.kill(&[1, 2]);
    std::fs::remove_dir_all(cluster.directory.path().join("data2")).unwrap();
    (0..2).for_each(|at| cluster.start(at));
    assert!(kv::run(&[&all, "get", "key"]).is_err());
    cluster.start(2);
    assert_eq!(call(&[&cluster.addresses[1].0, "get", "key"]), "new");
}

#[test]
fn the_cluster_survives_replaced_disks_and_a_recovery() {
    let mut cluster = Cluster::new();
    (0..3).for_each(|at| cluster.start(at));
    let (all, mut keys) = (cluster.all(), Vec::new());
    // Each round writes, and reads every key from the server at one address.
    let mut write_and_check = |cluster: &Cluster, at: usize| {
        for key in (keys.len()..keys.len() + 60).map(|key| key.to_string()) {
            assert_eq!(call(&[&all, "set", &key, &key]), "OK");
            keys.push(key);
        }
        for key in &keys {
            assert_eq!(&call(&[&cluster.addresses[at].0, "get", key]), key);
        }
    };
    write_and_check(&cluster, 2);
    for at in 0..2 {
        cluster.kill(&[at]);
        cluster.replace(at);
        write_and_check(&cluster, at);
    }
    assert_eq!(call(&[&all, "add", "4"]), "OK", "the command can be repeated");
    assert!(call(&[&all, "add", "1"]).starts_with("error: "));
    cluster.kill(&[0, 1, 2]);
    (0..2).for_each(|at| cluster.start(at)); // only the new servers
    write_and_check(&cluster, 0);

    cluster.kill(&[0, 1]);
    let guard = SOCKETS.lock().unwrap(); // a child would share the store's lock
    assert_eq!(
        kv::run(&[&all, "recover", "4", cluster.path(0).to_str().unwrap()]).unwrap(),
        "OK"
    );
    drop(guard);
    cluster.start(0);
    (1..3).for_each(|at| cluster.replace(at));
    write_and_check(&cluster, 2);
    cluster.kill(&[0]);
    write_and_check(&cluster, 1);
}

/// Interprets the guide's console session, and compares each output.
#[test]
fn the_session_in_the_guide_is_real() {
    let mut cluster = Cluster::new();
    let (_, session) = GUIDE.split_once("$ CLUSTER=").unwrap();
    let (session, _) = session.split_once("```").unwrap();
    let mut outputs = 0;
    for step in session.split("\n$ ").skip(1) {
        let (line, shown) = step.split_once('\n').unwrap_or((step, ""));
        let line = line.replace("$CLUSTER", &cluster.all());
        match line.split(' ').collect::<Vec<_>>()[..] {
            ["kill", "-9", "$PID1", "$PID2", "$PID3;", "wait", ..] => cluster.kill(&[0, 1, 2]),
            ["kill", "$PID2", "$PID3"] => cluster.kill(&[1, 2]),
            ["$KV", _, "serve", id, _, "&", _] => cluster.start(id.parse::<usize>().unwrap() - 1),
            ["$KV", ref arguments @ ..] => {
                assert_eq!(call(arguments), shown.trim_end(), "{line}");
                outputs += 1;
            }
            _ => panic!("this test cannot run: {line}"),
        }
    }
    assert!(outputs >= 3);
}

#[test]
fn the_code_in_the_guide_is_the_examples() {
    let collapse = |code: &str| code.split_whitespace().collect::<Vec<_>>().join(" ");
    let source = collapse(include_str!("../examples/kv.rs"));
    let blocks: Vec<&str> = GUIDE.split("```rs\n").skip(1).collect();
    assert!(!blocks.is_empty());
    for block in blocks {
        let (code, _) = block.split_once("```").unwrap();
        assert!(source.contains(&collapse(code)), "not in examples/kv.rs:\n{code}");
    }
}

#[test]
fn a_command_that_no_frame_could_replicate_is_rejected() {
    let mut cluster = Cluster::new();
    cluster.start(0);
    let reply = call(&[&cluster.all(), "set", "key", &"x".repeat(1 << 20)]);
    assert_eq!(reply, "error: the key and the value exceed 1 MiB");
}
