//! Rust definitions of the C interface in `include/pontoon_lab.h`, through which labrun, the test
//! runner, calls a Raft implementation. The unsafe code here relies on the rules that the header
//! states.

use std::ffi::c_void;
use std::marker::PhantomData;
use std::sync::OnceLock;
use std::time::Duration;

use crate::panics::{self, boundary};
use crate::{Bytes, Host, Raft, codec};

const VERSION: u32 = 1;
const REQUEST: u32 = 0;
const REPLY: u32 = 1;

/// `PontoonLabBytes`.
#[repr(C)]
pub(crate) struct Slice<'a> {
    data: *const u8,
    size: usize,
    bytes: PhantomData<&'a [u8]>,
}

impl<'a> Slice<'a> {
    pub(crate) fn new(bytes: &'a [u8]) -> Self {
        Slice {
            data: bytes.as_ptr(),
            size: bytes.len(),
            bytes: PhantomData,
        }
    }

    fn get(&self) -> &'a [u8] {
        if self.size == 0 {
            return &[];
        }
        // SAFETY: the bytes are valid for 'a, which from the host is the duration of the call.
        unsafe { std::slice::from_raw_parts(self.data, self.size) }
    }
}

/// `PontoonLabHost`.
#[repr(C)]
pub(crate) struct Callbacks {
    pub send: extern "C" fn(u32, Slice),
    pub reply: extern "C" fn(Slice),
    pub persist: extern "C" fn(Slice, Option<&Slice>),
    pub apply: extern "C" fn(u64, Slice),
    pub apply_snapshot: extern "C" fn(u64, u64, Slice),
    pub fail: extern "C" fn(Slice),
}

/// The table of functions through which labrun, the test runner, calls a Raft implementation. It is
/// the struct `PontoonLab` of `pontoon_lab.h`.
#[repr(C)]
pub struct Table {
    version: u32,
    make: extern "C" fn(&'static Callbacks, u32, u32, u64, u64, Slice, Slice) -> *mut c_void,
    start: unsafe extern "C" fn(*mut c_void, u64, Slice) -> u64,
    get_state: unsafe extern "C" fn(*mut c_void, &mut u64) -> bool,
    snapshot: unsafe extern "C" fn(*mut c_void, u64, u64, Slice),
    step: unsafe extern "C" fn(*mut c_void, u64, u32, u32, Slice, Slice),
    tick: unsafe extern "C" fn(*mut c_void, u64) -> u64,
    kill: unsafe extern "C" fn(*mut c_void),
    describe: extern "C" fn(bool, Slice),
}

impl Table {
    pub const fn of<R: Raft>() -> Table {
        Table {
            version: VERSION,
            make: make::<R>,
            start: start::<R>,
            get_state: get_state::<R>,
            snapshot: snapshot::<R>,
            step: step::<R>,
            tick: tick::<R>,
            kill: kill::<R>,
            describe: describe::<R>,
        }
    }
}

static CALLBACKS: OnceLock<&Callbacks> = OnceLock::new();

struct Server<R: Raft> {
    raft: R,
    host: Host<R>,
}

extern "C" fn make<R: Raft>(
    callbacks: &'static Callbacks,
    me: u32,
    servers: u32,
    seed: u64,
    now: u64,
    state: Slice,
    snapshot: Slice,
) -> *mut c_void {
    if CALLBACKS.set(callbacks).is_ok() {
        panics::report_to(callbacks);
    }
    boundary(|| {
        let mut host = Host {
            callbacks,
            me: me as usize,
            servers: servers as usize,
            now: Duration::from_nanos(now),
            rng: fastrand::Rng::with_seed(seed),
            raft: PhantomData,
        };
        let saved = (state.size > 0).then(|| codec::decode(state.get()));
        let raft = R::make(&mut host, saved, Bytes::copy_from_slice(snapshot.get()));
        Box::into_raw(Box::new(Server { raft, host })).cast()
    })
}

/// # Safety
/// `server` is a result of `make::<R>` that has not been killed, and no other call is in progress.
unsafe fn enter<R: Raft, T: Default>(server: *mut c_void, now: u64, call: impl FnOnce(&mut R, &mut Host<R>) -> T) -> T {
    // SAFETY: the caller's promise.
    let Server { raft, host } = unsafe { &mut *server.cast::<Server<R>>() };
    host.now = Duration::from_nanos(now);
    boundary(|| call(raft, host))
}

unsafe extern "C" fn start<R: Raft>(server: *mut c_void, now: u64, command: Slice) -> u64 {
    let call = |raft: &mut R, host: &mut Host<R>| {
        let index = raft.start(host, Bytes::copy_from_slice(command.get()));
        assert!(
            index != Some(0),
            "start returned index 0, but the first entry of the log has index 1"
        );
        index.unwrap_or(0)
    };
    // SAFETY: the host's contract.
    unsafe { enter(server, now, call) }
}

unsafe extern "C" fn get_state<R: Raft>(server: *mut c_void, term: &mut u64) -> bool {
    // SAFETY: the host's contract.
    let server = unsafe { &*server.cast::<Server<R>>() };
    let leads;
    (*term, leads) = boundary(|| server.raft.get_state());
    leads
}

unsafe extern "C" fn snapshot<R: Raft>(server: *mut c_void, now: u64, index: u64, data: Slice) {
    let call = |raft: &mut R, host: &mut Host<R>| raft.snapshot(host, index, Bytes::copy_from_slice(data.get()));
    // SAFETY: the host's contract.
    unsafe { enter(server, now, call) }
}

unsafe extern "C" fn step<R: Raft>(server: *mut c_void, now: u64, kind: u32, peer: u32, request: Slice, reply: Slice) {
    let call = |raft: &mut R, host: &mut Host<R>| {
        let (peer, request) = (peer as usize, codec::decode(request.get()));
        match kind {
            REQUEST => {
                let reply = codec::encode(&raft.on_request(host, peer, request));
                (host.callbacks.reply)(Slice::new(&reply));
            }
            REPLY => raft.on_reply(host, peer, request, codec::decode(reply.get())),
            _ => raft.on_failure(host, peer, request),
        }
    };
    // SAFETY: the host's contract.
    unsafe { enter(server, now, call) }
}

unsafe extern "C" fn tick<R: Raft>(server: *mut c_void, now: u64) -> u64 {
    let call = |raft: &mut R, host: &mut Host<R>| raft.tick(host).as_nanos().try_into().unwrap_or(u64::MAX);
    // SAFETY: the host's contract.
    unsafe { enter(server, now, call) }
}

unsafe extern "C" fn kill<R: Raft>(server: *mut c_void) {
    // SAFETY: `make` created the box, and this is the server's last call.
    boundary(|| drop(unsafe { Box::from_raw(server.cast::<Server<R>>()) }));
}

extern "C" fn describe<R: Raft>(is_reply: bool, message: Slice) {
    let json = boundary(|| match is_reply {
        true => codec::describe::<R::Reply>(message.get()),
        false => codec::describe::<R::Request>(message.get()),
    });
    if let (Some(json), Some(callbacks)) = (json, CALLBACKS.get()) {
        (callbacks.reply)(Slice::new(&json));
    }
}
