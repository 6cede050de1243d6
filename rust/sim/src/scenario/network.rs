//! A network that loses, repeats, delays, reorders and queues messages, and is cut
//! here and there. Sometimes it tells a sender of a loss, sometimes wrongly.

use pontoon_core::{Envelope, Message, Outgoing};
use rand::rngs::SmallRng;

use super::{Happening, Scenario};
use crate::cluster::{Cluster, Event, Sender};
use crate::dice::{Purpose, between, chance, dice};
use crate::invariant::election_timer::COUNTER_BITS;
use crate::invariant::{OpenRequest, SERVERS_MAX, name};
use crate::plan::{MessageFault, MessageFaults, Mishap, Weather};

/// Servers fit into one word of links.
const SIDE: usize = SERVERS_MAX;

/// The request that a sender would be told is lost.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Request {
    sender: u8,
    receiver: u8,
    incarnation: u32,
    ticket: u64,
}

/// Snapshots that a host begins to carry and cannot bring, per mille.
const CARRYING_FAILS: u32 = 200;

#[derive(Clone)]
struct InFlight {
    packet: Outgoing,
    sender: Sender,
    /// For a reply, the sender of the request.
    requester: Option<Sender>,
    request: Request,
}

/// The entries and snapshot chunks that were sent over a link.
#[derive(Clone, Copy, Default)]
pub(super) struct Traffic {
    pub(super) bytes: u64,
    pub(super) requests: u64,
    /// The messages without entries or a chunk.
    pub(super) others: u64,
    /// The chunks that continue a snapshot, and how many of them left before the one before arrived.
    pub(super) chunks: u64,
    pub(super) overlaps: u64,
    chunk_arrives_us: u64,
    /// When the link has carried everything that waits for it.
    pub(super) busy_until_us: u64,
    /// The bytes that were left in its token bucket at that time.
    tokens: u64,
}

/// How long a link's queue may be, in election timeouts. It drops further messages.
const QUEUE_TIMEOUTS_MAX: u64 = 8;

pub(crate) struct Network {
    pub(super) traffic: [Traffic; SIDE * SIDE],
    /// Messages without data do not queue for bandwidth, as if they had a connection of their own.
    pub(super) heartbeats_overtake: bool,
    /// A link saves up unused bandwidth for this many bytes, as a rate limiter does.
    pub(super) bucket_bytes: u64,
    /// A link that fails every request with data, and reports that to the sender.
    pub(super) fails_data: Option<usize>,
    /// Such a link has failed a request, so reports arrive even after the faults have ended.
    has_failed_data: bool,
    /// A host fetches the snapshot that the sender has when the request arrives.
    pub(super) fetches_latest_snapshot: bool,
    /// How many messages went over each link.
    sent: [u64; SIDE * SIDE],
    /// How many faults cut each link.
    cuts: [u8; SIDE * SIDE],
    pub(crate) weather: Weather,
    in_flight: Vec<Option<InFlight>>,
    free: Vec<u32>,
    /// Every mishap that was drawn.
    pub(crate) mishaps: Vec<MessageFault>,
}

impl Network {
    pub(crate) fn new() -> Network {
        Network {
            traffic: [Traffic::default(); SIDE * SIDE],
            heartbeats_overtake: false,
            bucket_bytes: 0,
            fails_data: None,
            has_failed_data: false,
            fetches_latest_snapshot: false,
            sent: [0; SIDE * SIDE],
            cuts: [0; SIDE * SIDE],
            weather: Weather::default(),
            in_flight: Vec::new(),
            free: Vec::new(),
            mishaps: Vec::new(),
        }
    }

    pub(crate) fn link(from: usize, to: usize) -> usize {
        from * SIDE + to
    }

    pub(crate) fn cut(&mut self, links: u64, by: i8) {
        for (link, cuts) in self.cuts.iter_mut().enumerate() {
            if links & (1 << link) != 0 {
                *cuts = cuts.saturating_add_signed(by);
            }
        }
    }

    /// All links work, and nothing happens to messages.
    pub(crate) fn mend(&mut self) {
        self.cuts = [0; SIDE * SIDE];
        self.weather = Weather::default();
        self.bucket_bytes = 0;
        self.fails_data = None;
    }

    /// Counts a message and reserves its bandwidth. Returns how long it takes until it has left the
    /// sender, or `None` if the queue is longer than `queue_us_max`.
    fn occupy(&mut self, link: usize, bytes: u64, now_us: u64, queue_us_max: u64) -> Option<u64> {
        let traffic = &mut self.traffic[link];
        traffic.bytes += bytes;
        traffic.requests += u64::from(bytes > 0);
        traffic.others += u64::from(bytes == 0);
        if self.weather.us_per_kib == 0 || bytes == 0 && self.heartbeats_overtake {
            return Some(0);
        }
        let waits_us = traffic.busy_until_us.saturating_sub(now_us);
        let saved = now_us.saturating_sub(traffic.busy_until_us) * 1024 / self.weather.us_per_kib;
        let tokens = self.bucket_bytes.min(traffic.tokens + saved);
        // The extra microsecond keeps messages in order.
        let takes_us = waits_us + bytes.saturating_sub(tokens) * self.weather.us_per_kib / 1024 + 1;
        (waits_us <= queue_us_max).then(|| {
            traffic.busy_until_us = now_us + takes_us;
            traffic.tokens = tokens.saturating_sub(bytes);
            takes_us
        })
    }

    fn put(&mut self, message: InFlight) -> u32 {
        match self.free.pop() {
            Some(slot) => {
                self.in_flight[slot as usize] = Some(message);
                slot
            }
            None => {
                self.in_flight.push(Some(message));
                self.in_flight.len() as u32 - 1
            }
        }
    }

    fn take(&mut self, slot: u32) -> InFlight {
        self.free.push(slot);
        self.in_flight[slot as usize].take().expect("a message arrives once")
    }
}

fn draw_mishap(weather: &Weather, rng: &mut SmallRng) -> Option<Mishap> {
    let delay = (0, weather.delay_us_max);
    if chance(rng, weather.lost) {
        Some(Mishap::Lost)
    } else if chance(rng, weather.duplicated) {
        Some(Mishap::Duplicated {
            after_us: between(rng, delay),
        })
    } else if chance(rng, weather.delayed) {
        Some(Mishap::Delayed {
            by_us: between(rng, delay),
        })
    } else if chance(rng, weather.misreported) {
        Some(Mishap::Misreported {
            after_us: between(rng, delay),
        })
    } else {
        None
    }
}

impl Scenario {
    /// A message leaves server `from`; a reply says which request it answers.
    pub(crate) fn transmit(
        &mut self,
        cluster: &mut Cluster,
        from: usize,
        packet: Outgoing,
        answers: Option<OpenRequest>,
    ) {
        let (envelope, ticket) = (&packet.envelope, packet.ticket);
        let to = envelope.to as usize - 1;
        let (sender, receiver, number) = match answers {
            None => (from, to, ticket),
            Some(request) => (to, from, request.origin),
        };
        let request = Request {
            sender: sender as u8,
            receiver: receiver as u8,
            incarnation: cluster.servers[sender].incarnation,
            ticket: number,
        };
        let link = Network::link(from, to);
        let nth = self.network.sent[link];
        self.network.sent[link] += 1;
        let mut rng = dice(self.plan.seed, Purpose::Link, link as u64, nth);
        let mut latency_us = between(&mut rng, self.plan.setup.latency_us);
        let mishap = self.mishap(from, to, nth, &mut rng);
        let mut cut = self.network.cuts[link] > 0;
        let bytes = data_bytes(&envelope.message);
        let queue_us_max = match self.calm {
            true => u64::MAX,
            false => QUEUE_TIMEOUTS_MAX * 1000 * self.plan.setup.election_ms.1,
        };
        match self.network.occupy(link, bytes, cluster.now_us, queue_us_max) {
            Some(takes_us) => latency_us += takes_us,
            None => cut = true,
        }
        if bytes > 0 && self.network.fails_data == Some(link) {
            (cut, self.network.has_failed_data) = (true, true);
            self.report(cluster, request, latency_us);
        }
        if let (Message::InstallSnapshot(m), false) = (&envelope.message, cut) {
            let traffic = &mut self.network.traffic[link];
            traffic.chunks += u64::from(m.offset > 0);
            traffic.overlaps += u64::from(m.offset > 0 && cluster.now_us < traffic.chunk_arrives_us);
            traffic.chunk_arrives_us = cluster.now_us + latency_us;
        }
        if let (Some(carry_us), Message::InstallSnapshot(_)) = (self.plan.setup.service.carry_us, &envelope.message) {
            latency_us += between(&mut rng, carry_us);
            cut |= chance(&mut rng, CARRYING_FAILS);
            self.host_carries(cluster, from, to, latency_us);
        }
        cluster.trace.say(|| {
            let what = match (cut, mishap) {
                (true, _) => "   PARTITIONED".into(),
                (false, Some(mishap)) => format!("   {mishap:?}"),
                (false, None) => String::new(),
            };
            format!("{} -> {}  {}{what}", name(from), name(to), describe(&envelope.message))
        });
        if cut || mishap == Some(Mishap::Lost) {
            return self.lose(cluster, request, &mut rng);
        }
        let message = InFlight {
            packet,
            sender: cluster.servers[from].identity.sender,
            requester: answers.map(|request| request.sender),
            request,
        };
        let mut arrives_us = latency_us;
        match mishap {
            Some(Mishap::Delayed { by_us }) => arrives_us += by_us,
            Some(Mishap::Misreported { after_us }) => self.report(cluster, request, after_us),
            Some(Mishap::Duplicated { after_us }) => {
                let slot = self.network.put(message.clone());
                cluster.schedule(latency_us + after_us, Event::Outside(Happening::Arrival { slot }));
            }
            Some(Mishap::Lost) | None => {}
        }
        let slot = self.network.put(message);
        cluster.schedule(arrives_us, Event::Outside(Happening::Arrival { slot }));
    }

    /// A message leaves a server that is not one of the simulated cluster's.
    pub(super) fn transmit_from_outside(&mut self, cluster: &mut Cluster, packet: Outgoing, sender: Sender) {
        let envelope = &packet.envelope;
        cluster.trace.say(|| {
            format!(
                "outside S{} -> S{}  {}",
                envelope.from,
                envelope.to,
                describe(&envelope.message)
            )
        });
        let slot = self.network.put(InFlight {
            packet,
            sender,
            requester: None,
            request: Request::default(),
        });
        cluster.schedule(
            self.plan.setup.latency_us.1,
            Event::Outside(Happening::Arrival { slot }),
        );
    }

    /// The host brings a snapshot to `to`, and tells its core when it is done.
    fn host_carries(&mut self, cluster: &mut Cluster, from: usize, to: usize, for_us: u64) {
        let done = Happening::Carried {
            at: from as u8,
            incarnation: cluster.servers[from].incarnation,
            to: to as u8,
        };
        cluster.schedule(for_us, Event::Outside(done));
    }

    fn mishap(&mut self, from: usize, to: usize, nth: u64, rng: &mut SmallRng) -> Option<Mishap> {
        match &self.plan.messages {
            MessageFaults::Drawn => {
                let mishap = draw_mishap(&self.network.weather, rng)?;
                self.network.mishaps.push(MessageFault { from, to, nth, mishap });
                Some(mishap)
            }
            MessageFaults::Listed(list) => {
                let found = list.binary_search_by_key(&(from, to, nth), |fault| (fault.from, fault.to, fault.nth));
                found.ok().map(|at| list[at].mishap)
            }
        }
    }

    /// A request or its reply is lost: its sender may hear of it.
    fn lose(&mut self, cluster: &mut Cluster, request: Request, rng: &mut SmallRng) {
        if chance(rng, self.plan.setup.reported) {
            let after_us = between(rng, (0, 1000 * self.plan.setup.election_ms.0));
            self.report(cluster, request, after_us);
        }
    }

    fn report(&mut self, cluster: &mut Cluster, request: Request, after_us: u64) {
        cluster.schedule(after_us, Event::Outside(Happening::Report(request)));
    }

    pub(super) fn arrival(&mut self, cluster: &mut Cluster, slot: u32) {
        let message = self.network.in_flight[slot as usize]
            .as_ref()
            .expect("a message arrives once");
        let (to, sender) = (message.packet.envelope.to as usize - 1, message.sender);
        let server = &cluster.servers[to];
        if !sender.is_outsider
            && message
                .requester
                .map_or(self.is_diverted(sender, to), |requester| requester.is_outsider)
        {
            let message = self.network.take(slot);
            return self.deliver_outside(cluster, message.packet);
        }
        // A reply travels on its request's connection, which does not outlast a change of disks.
        let is_replaced = message
            .requester
            .is_some_and(|requester| requester.storage != server.identity.sender.storage);
        if is_replaced || sender.is_outsider && !self.has_outsiders() {
            return drop(self.network.take(slot));
        }
        if server.raft.is_some() && server.paused_until_us > cluster.now_us {
            let at_us = server.paused_until_us;
            return cluster.queue.push(at_us, Event::Outside(Happening::Arrival { slot }));
        }
        let mut message = self.network.take(slot);
        if server.raft.is_none() {
            let mut rng = dice(self.plan.seed, Purpose::Link, to as u64, message.packet.ticket);
            return self.lose(cluster, message.request, &mut rng);
        }
        if self.network.fetches_latest_snapshot {
            substitute_snapshot(cluster, &mut message.packet.envelope);
        }
        cluster.receive(self, to, message.packet, sender);
    }

    pub(super) fn reported(&mut self, cluster: &mut Cluster, request: Request) {
        let (sender, receiver) = (usize::from(request.sender), usize::from(request.receiver));
        let server = &cluster.servers[sender];
        let is_reported = !self.calm || self.network.has_failed_data;
        if !is_reported || server.raft.is_none() || server.incarnation != request.incarnation {
            return;
        }
        if server.paused_until_us > cluster.now_us {
            let at_us = server.paused_until_us;
            return cluster.queue.push(at_us, Event::Outside(Happening::Report(request)));
        }
        let ticket = request.ticket;
        cluster.trace.say(|| {
            format!(
                "{} is told that its request {ticket} to {} was lost",
                name(sender),
                name(receiver)
            )
        });
        cluster.undelivered(self, sender, receiver, ticket);
    }
}

/// The bytes of a message's entries or snapshot chunk.
fn data_bytes(message: &Message) -> u64 {
    match message {
        Message::AppendEntries(m) => m.entries.iter().map(|entry| entry.payload.cost() as u64).sum(),
        Message::InstallSnapshot(m) => m.data.len() as u64,
        _ => 0,
    }
}

fn describe(message: &Message) -> String {
    match message {
        Message::AppendEntries(m) => {
            let terms: Vec<u64> = m.entries.iter().map(|entry| entry.term).collect();
            format!(
                "AppendEntries #{} term {} after {} (term {}): {terms:?}, commit {}",
                m.seq % (1 << COUNTER_BITS),
                m.term,
                m.prev_log_index,
                m.prev_log_term,
                m.leader_commit
            )
        }
        Message::InstallSnapshot(m) => format!(
            "InstallSnapshot #{} term {} up to {} (term {}): bytes {}..{}{}",
            m.seq,
            m.term,
            m.last_included_index,
            m.last_included_term,
            m.offset,
            m.offset + m.data.len() as u64,
            if m.done { ", done" } else { "" }
        ),
        other => format!("{other:?}"),
    }
}

/// Replaces the snapshot that a request names by a newer one of the same leader. The label stays as it is.
fn substitute_snapshot(cluster: &mut Cluster, envelope: &mut Envelope) {
    let stored = &cluster.servers[envelope.from as usize - 1].disk.contents().0;
    let (Message::InstallSnapshot(m), Some(latest)) = (&mut envelope.message, &stored.snapshot) else {
        return;
    };
    if stored.hard_state.term == m.term && latest.index > m.last_included_index {
        (m.last_included_index, m.last_included_term) = (latest.index, latest.term);
        m.members = latest.members.clone();
        m.data = latest.data.clone();
        cluster
            .trace
            .storage_effect(envelope.to as usize - 1, "fetches a newer snapshot");
    }
}
