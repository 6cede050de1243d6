//! A replicated key-value store: one process for each server, TCP between them, and a durable log.
//! It takes snapshots, serves linearizable reads, and survives being killed at any moment.
//! A server that has lost its disk can be replaced, and a cluster that has lost its majority can be recovered.
//! `docs/rust.md` shows how to run it, and `README.md` explains each part.

use std::collections::BTreeMap;
use std::error::Error;
use std::hash::{BuildHasher, RandomState};
use std::io::{BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{self, Receiver, Sender, SyncSender};
use std::thread;
use std::time::{Duration, Instant};

use bincode::config::standard;
use bincode::serde::{decode_from_slice, decode_from_std_read, encode_to_vec};
use pontoon_core::{Apply, Change, Config, Envelope, Index, NodeId, Outgoing, Payload, Raft, Refused, Standing, Term};
use pontoon_store::{Batch, Options, Store};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const USAGE: &str =
    "usage: kv ADDRESS,ADDRESS,... (serve ID DIRECTORY | set KEY VALUE | get KEY | add ID | recover ID DIRECTORY)";
const GROUP: u64 = 1;
/// Small, so that snapshots are easy to observe.
const SNAPSHOT_ENTRIES: Index = 100;
const COMMAND_BYTES_MAX: usize = 1 << 20;
/// Above the largest command, `Config::max_append_bytes` and `Config::snapshot_chunk_bytes`.
const FRAME_BYTES_MAX: usize = 4 << 20;
const TIMEOUT: Duration = Duration::from_secs(2);
const MARK_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_DELAY: Duration = Duration::from_millis(20);

#[derive(Serialize, Deserialize)]
enum Request {
    Raft(Envelope),
    Set(String, String),
    Get(String),
    Add(NodeId),
}

/// Sends a client its result. Dropping it closes the connection, and the client tries another server.
type Reply = Sender<String>;

struct Read {
    key: String,
    reply: Reply,
    started: Instant,
    /// The index that the state must reach, once Raft has reported it.
    index: Option<Index>,
}

struct Server {
    raft: Raft,
    store: Store,
    /// A queue for each address.
    peers: Vec<SyncSender<Envelope>>,
    started: Instant,
    /// The state machine, and the index of the last entry that it includes.
    map: BTreeMap<String, String>,
    applied: Index,
    writes: BTreeMap<Index, (Term, Reply)>,
    reads: BTreeMap<u64, Read>,
    last_read_id: u64,
}

/// Returns the position of a server's address. A new server takes over a lost one's address: with three addresses,
/// the IDs 1, 4 and 7 have the first.
fn position(id: NodeId, addresses: usize) -> usize {
    (id.wrapping_sub(1) % addresses as NodeId) as usize
}

impl Server {
    fn open(id: NodeId, directory: &str, addresses: &[SocketAddr]) -> Result<Server> {
        let seed = RandomState::new().hash_one(id);
        let config = Config::service(id, (1..=addresses.len() as NodeId).collect(), seed);
        let store = Store::open(directory, Options::default())?;
        if let Some(end) = store.discarded_end() {
            eprintln!("{end}");
        }
        let raft = Raft::restore(config, store.load(GROUP)?, 0)?;
        Ok(Server {
            raft,
            store,
            peers: addresses.iter().copied().map(spawn_sender).collect(),
            started: Instant::now(),
            map: BTreeMap::new(), // `next_apply` rebuilds it, beginning with the stored snapshot
            applied: 0,
            writes: BTreeMap::new(),
            reads: BTreeMap::new(),
            last_read_id: 0,
        })
    }

    fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    fn run(&mut self, inbox: &Receiver<(Request, Reply)>) -> Result<()> {
        let mut marked = Instant::now();
        loop {
            self.raft.tick(self.now_ms());
            while self.raft.has_work() || self.raft.has_apply() {
                self.store_and_send()?;
                self.apply()?;
            }
            self.serve_reads();
            self.report_identity();
            if marked.elapsed() >= MARK_INTERVAL {
                self.store.mark_if_idle();
                marked = Instant::now();
            }
            // Sleep until a request or the deadline. Requests that are already queued share one sync.
            let wait = Duration::from_millis(self.raft.deadline_ms().saturating_sub(self.now_ms()));
            for (request, reply) in inbox.recv_timeout(wait).into_iter().chain(inbox.try_iter().take(256)) {
                self.handle(request, reply)?;
            }
        }
    }

    fn handle(&mut self, request: Request, reply: Reply) -> Result<()> {
        let now_ms = self.now_ms();
        match request {
            Request::Raft(envelope) => {
                if let Err(error) = self.raft.receive(now_ms, 0, envelope) {
                    eprintln!("rejected a message: {error}");
                }
            }
            Request::Set(key, value) => {
                let command = encode_to_vec((key, value), standard())?;
                if command.len() > COMMAND_BYTES_MAX {
                    let _ = reply.send("error: the key and the value exceed 1 MiB".into());
                } else if let Ok(proposal) = self.raft.propose(now_ms, command.into()) {
                    self.writes.insert(proposal.index, (proposal.term, reply));
                }
            }
            Request::Get(key) => {
                self.last_read_id += 1;
                self.raft.read(now_ms, self.last_read_id);
                let (started, index) = (Instant::now(), None);
                self.reads.insert(
                    self.last_read_id,
                    Read {
                        key,
                        reply,
                        started,
                        index,
                    },
                );
            }
            Request::Add(id) => {
                if let Some(result) = self.add(id) {
                    let _ = reply.send(result);
                }
            }
        }
        Ok(())
    }

    /// Takes the next step toward making a server a voter, in place of any other member at its address. It returns
    /// `None` if the client must ask again.
    fn add(&mut self, id: NodeId) -> Option<String> {
        let members = self.raft.members();
        if members.is_voter(id) {
            return (!members.is_joint()).then(|| "OK".into());
        }
        let mut steps = vec![(id, Standing::Learner)];
        if members.learners.contains(&id) {
            let count = self.peers.len();
            let is_replaced = |other: &&NodeId| **other != id && position(**other, count) == position(id, count);
            let replaced = members.voters.iter().chain(&members.learners).filter(is_replaced);
            steps = replaced.map(|other| (*other, Standing::Removed)).collect();
            steps.push((id, Standing::Voter));
        }
        // The last argument keeps the old member until the new one has caught up.
        match self.raft.propose_change(self.now_ms(), Change::new(steps), true) {
            Err(Refused::Invalid(why)) => Some(format!("error: {why}")),
            _ => None,
        }
    }

    /// Makes this server the only member of a new cluster. That loses the writes that it lacks.
    fn recover(mut self) -> Result<()> {
        let cluster_id = RandomState::new().hash_one(0);
        self.raft.recover(self.now_ms(), cluster_id)?;
        self.store_and_send()?;
        Ok(self.store.close()?)
    }

    fn store_and_send(&mut self) -> Result<()> {
        while let Some(work) = self.raft.take_work(self.now_ms()) {
            self.send(work.send_early);
            if let Some(change) = work.persist {
                let mut batch = Batch::default();
                batch.persist(GROUP, &change);
                self.store.save(&mut batch)?; // returns after the sync; an error stops the server
            }
            self.send(work.send);
            self.raft.work_done(self.now_ms());
        }
        Ok(())
    }

    /// Never blocks. A message is dropped if its queue is full, and Raft retries.
    fn send(&self, messages: Vec<Outgoing>) {
        for Outgoing { envelope, .. } in messages {
            let _ = self.peers[position(envelope.to, self.peers.len())].try_send(envelope);
        }
    }

    fn apply(&mut self) -> Result<()> {
        match self.raft.next_apply(1 << 20) {
            None => {}
            Some(Apply::Snapshot(snapshot)) => {
                self.map = decode_from_slice(&snapshot.data, standard())?.0;
                self.applied = snapshot.index;
                self.writes.retain(|index, _| *index > snapshot.index); // the others' outcome is unknown
            }
            Some(Apply::Entries { first_index, entries }) => {
                for (index, entry) in (first_index..).zip(entries) {
                    if let Payload::Command(command) = entry.payload {
                        let (key, value) = decode_from_slice(&command, standard())?.0;
                        self.map.insert(key, value);
                    }
                    self.applied = index;
                    // With another term, a later leader has replaced the client's command.
                    if let Some((_, reply)) = self.writes.remove(&index).filter(|(term, _)| *term == entry.term) {
                        let _ = reply.send("OK".into());
                    }
                }
            }
        }
        if self.applied >= self.raft.status().snapshot_index + SNAPSHOT_ENTRIES {
            let state = encode_to_vec(&self.map, standard())?;
            self.raft.snapshot(self.now_ms(), self.applied, state.into())?;
        }
        Ok(())
    }

    /// Says why this server does not take part, if its directory is empty by accident or is another cluster's.
    fn report_identity(&mut self) {
        if self.raft.has_identity_news()
            && let Some(status) = self.raft.take_identity_status()
        {
            status.conflicts.iter().for_each(|conflict| eprintln!("{conflict}"));
            if status.is_waiting {
                eprintln!("the cluster exists, but this directory is empty: check its path");
            }
        }
    }

    fn serve_reads(&mut self) {
        for result in self.raft.take_reads() {
            if result.index.is_none() {
                self.reads.remove(&result.read); // there is no leader
            } else if let Some(read) = self.reads.get_mut(&result.read) {
                read.index = result.index;
            }
        }
        self.reads.retain(|_, read| {
            let is_ready = read.index.is_some_and(|index| index <= self.applied);
            if is_ready {
                let _ = read
                    .reply
                    .send(self.map.get(&read.key).map_or("(none)", |value| value).into());
            }
            !is_ready && read.started.elapsed() < TIMEOUT
        });
    }
}

fn connect(address: SocketAddr) -> Result<TcpStream> {
    let stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.set_write_timeout(Some(TIMEOUT))?;
    Ok(stream)
}

fn write_frame(mut stream: &TcpStream, value: &impl Serialize) -> Result<()> {
    Ok(stream.write_all(&encode_to_vec(value, standard())?)?)
}

fn read_frame<T: DeserializeOwned>(reader: &mut BufReader<&TcpStream>) -> Result<T> {
    Ok(decode_from_std_read(
        reader,
        standard().with_limit::<FRAME_BYTES_MAX>(),
    )?)
}

/// Starts the thread that writes to one peer. After an error, the next message opens a new connection.
fn spawn_sender(address: SocketAddr) -> SyncSender<Envelope> {
    let (queue, messages) = mpsc::sync_channel(256);
    thread::spawn(move || {
        let mut connection = None;
        for envelope in messages {
            let stream = connection.or_else(|| connect(address).ok());
            connection = stream.filter(|stream| write_frame(stream, &Request::Raft(envelope)).is_ok());
        }
    });
    queue
}

/// Passes the requests of one connection, from a peer or a client, to the server's thread.
fn serve_connection(stream: &TcpStream, inbox: &SyncSender<(Request, Reply)>) -> Result<()> {
    let mut reader = BufReader::new(stream);
    loop {
        let (request, (reply, result)) = (read_frame(&mut reader)?, mpsc::channel());
        let is_client = !matches!(request, Request::Raft(_));
        inbox.send((request, reply))?;
        if is_client {
            write_frame(stream, &result.recv_timeout(TIMEOUT)?)?;
        }
    }
}

fn serve(id: NodeId, directory: &str, addresses: &[SocketAddr]) -> Result<()> {
    let address = addresses[position(id, addresses.len())];
    let listener = TcpListener::bind(address).map_err(|error| format!("cannot listen on {address}: {error}"))?;
    let (sender, inbox) = mpsc::sync_channel(1024);
    thread::spawn(move || {
        for stream in listener.incoming() {
            let sender = sender.clone();
            match stream {
                Ok(stream) => drop(thread::Builder::new().spawn(move || serve_connection(&stream, &sender).is_ok())),
                Err(_) => thread::sleep(RETRY_DELAY), // probably out of file descriptors
            }
        }
    });
    Server::open(id, directory, addresses)?.run(&inbox)
}

/// The client: tries the servers in turn until one replies. A retried `Set` may be applied twice.
fn call(addresses: &[SocketAddr], request: &Request) -> Result<String> {
    let started = Instant::now();
    while started.elapsed() < 5 * TIMEOUT {
        for stream in addresses.iter().flat_map(|address| connect(*address)) {
            if let Ok(result) = write_frame(&stream, request).and_then(|()| read_frame(&mut BufReader::new(&stream))) {
                return Ok(result);
            }
        }
        thread::sleep(RETRY_DELAY);
    }
    Err("no server replied: check that a majority is running, and any server that you add. A write may still take effect".into())
}

/// Runs a command line, and returns what it prints.
pub fn run(arguments: &[&str]) -> Result<String> {
    let (addresses, command) = arguments.split_first().ok_or(USAGE)?;
    let parse = |text: &str| {
        text.parse()
            .map_err(|_| format!("{text} is not IP:PORT; {USAGE}").into())
    };
    let addresses: Vec<SocketAddr> = addresses.split(',').map(parse).collect::<Result<_>>()?;
    let parse_id = |text: &str| text.parse().ok().filter(|id| *id > 0).ok_or("an ID is a number from 1");
    match *command {
        ["serve", id, directory] => serve(parse_id(id)?, directory, &addresses).map(|()| String::new()),
        ["recover", id, directory] => Server::open(parse_id(id)?, directory, &addresses)?
            .recover()
            .map(|()| "OK".into()),
        ["add", id] => call(&addresses, &Request::Add(parse_id(id)?)),
        ["set", key, value] => call(&addresses, &Request::Set(key.into(), value.into())),
        ["get", key] => call(&addresses, &Request::Get(key.into())),
        _ => Err(USAGE.into()),
    }
}

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    println!("{}", run(&arguments.iter().map(String::as_str).collect::<Vec<_>>())?);
    Ok(())
}
