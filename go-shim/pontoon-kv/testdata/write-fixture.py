#!/usr/bin/env python3
"""usage: write-fixture.py PONTOON-KV OUT.tar.gz [KIND]

Writes the data directories that fixture_test.go expects, with the given build of pontoon-kv, whose
servers are then killed. KIND is one of:

  sessions  three servers with -peers, scripts, names from SESSION and a backup (the default); needs 0.2.0 or later

The other kinds choose their names for ONCE, and all but the first use -id, -found or -join. They need 0.1.15 or earlier:

  peers     three servers with -peers
  single    one server, at the top of the archive
  pair      two servers, their INFO and a backup; needs 0.1.1 or later
  three     three servers, with only the commands of 0.1.0
  joined    one server and two that have joined it, of which the last is demoted
  wildcard  three servers whose stored addresses have the host 0.0.0.0
  moving    three servers, of which only the first has started at the cluster's new addresses"""
import glob
import pathlib
import socket
import subprocess
import sys
import tarfile
import tempfile
import time

SIZES = {"sessions": 3, "peers": 3, "single": 1, "pair": 2, "three": 3, "joined": 3, "wildcard": 3, "moving": 3}
IN_SNAPSHOT = [
    [b"SET", b"plain", b"value"], [b"SET", b"empty", b""], [b"SET", b"binary\xff\x00", b"\xfe\r\n\x00"],
    [b"SET", b"deleted", b"x"], [b"SET", b"expiring", b"soon", b"EX", b"1000000"],
    [b"ONCE", b"first", b"7", b"INCRBY", b"counter", b"41"], [b"SET", b"padding", b"p" * 2000],
]
IN_LOG = [
    [b"APPEND", b"plain", b"+appended"], [b"DEL", b"deleted"], [b"SET", b"later", b"\x80entry"],
    [b"SET", b"later expiring", b"too", b"PX", b"1000000000"], [b"ONCE", b"second", b"1", b"INCR", b"counter"],
    [b"ONCE", b"first", b"7", b"INCRBY", b"counter", b"41"],
]
# Only entries of version 2 can hold these. Together they change nothing.
VERSION_2 = [[b"RENAME", b"plain", b"moved"], [b"MSETNX", b"a", b"1", b"b", b"2"], [b"RENAMENX", b"moved", b"plain"], [b"UNLINK", b"a", b"b"]]
# It has the effect of the commands in IN_LOG other than ONCE.
SCRIPT = b"""redis.call('APPEND', 'plain', '+appended'); redis.call('DEL', 'deleted'); redis.call('SET', 'later', ARGV[1])
return redis.call('SET', 'later expiring', 'too', 'PX', '1000000000')"""


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as s:
        return s.getsockname()[1]


class Server:
    def __init__(self, program: str, server_id: int, data: str) -> None:
        self.program, self.id, self.data = program, server_id, data
        self.process: subprocess.Popen | None = None
        self.choose_ports()

    def choose_ports(self) -> None:
        self.port = free_port()
        self.listen, self.clients = f"127.0.0.1:{free_port()}", f"127.0.0.1:{self.port}"

    def start(self, *flags: str) -> None:
        self.process = subprocess.Popen([self.program, "-data", self.data, "-insecure", "-listen", self.listen,
                                         "-clients", self.clients, "-snapshot-bytes", "2000", *flags])

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()


def send(servers: list[Server], args: list[bytes]) -> None:
    for server in servers * 100:  # until a server leads
        try:
            with socket.create_connection(("127.0.0.1", server.port)) as s:
                s.sendall(b"*%d\r\n" % len(args) + b"".join(b"$%d\r\n%s\r\n" % (len(a), a) for a in args))
                if s.recv(100)[:1] in (b"+", b":"):
                    return
        except ConnectionRefusedError:
            pass
        time.sleep(0.1)
    sys.exit(f"{args} failed")


def member_list(servers: list[Server]) -> str:
    return " ".join(f"{s.id}={s.listen},{s.clients}" for s in servers)


def create_cluster(kind: str, servers: list[Server]) -> None:
    for s in servers:
        if kind in ("sessions", "peers"):
            s.start("-peers", ",".join(peer.listen for peer in servers))
        elif kind == "joined" and s.id > 1:
            s.start("-id", str(s.id), "-join", servers[0].clients)
        elif kind == "joined":
            s.start("-id", str(s.id), "-found", member_list([s]))
        elif kind == "wildcard":
            s.start("-id", str(s.id), "-found", member_list(servers).replace("127.0.0.1", "0.0.0.0"))
        else:
            s.start("-id", str(s.id), "-found", member_list(servers))
    if kind in ("sessions", "peers"):
        send(servers[:1], [b"RAFT", b"INIT"])
    if kind in ("sessions", "peers", "joined"):
        time.sleep(8)  # the servers join
    if kind == "joined":
        send(servers, [b"RAFT", b"DEMOTE", b"3"])


def begin_move(servers: list[Server]) -> None:
    for s in servers:
        s.kill()
        s.choose_ports()
    servers[0].start("-id", "1", "-found", member_list(servers))
    time.sleep(1)
    assert pathlib.Path(servers[0].data, "moved").exists(), "the move has not begun"


def write_sessions(servers: list[Server], root: str) -> None:
    """Both the snapshot and the log after it get a session with a command, and one without."""
    def open_session() -> bytes:
        return subprocess.check_output([servers[0].program, "send", servers[0].clients, "SESSION"]).strip()

    create_cluster("sessions", servers)
    first, first_unused = open_session(), open_session()
    for command in IN_SNAPSHOT:
        send(servers, [first if word == b"first" else word for word in command])
    time.sleep(1)
    assert all(glob.glob(f"{s.data}/snapshots/*.snapshot") for s in servers), "no snapshot was taken"
    second, second_unused = open_session(), open_session()
    send(servers, [b"EVAL", SCRIPT, b"0", b"\x80entry"])
    send(servers, [b"ONCE", second, b"1", b"INCR", b"counter"])
    pathlib.Path(root, "sessions").write_bytes(b"\n".join([first, second, first_unused, second_unused]) + b"\n")
    subprocess.run([servers[1].program, "backup", servers[1].clients, f"{root}/backup"], check=True)
    time.sleep(5)  # the servers mark their idle logs


def write_directories(kind: str, servers: list[Server], root: str) -> None:
    create_cluster(kind, servers)
    for command in IN_SNAPSHOT:
        send(servers, command)
    time.sleep(1)
    assert all(glob.glob(f"{s.data}/snapshots/*.snapshot") for s in servers), "no snapshot was taken"
    for command in IN_LOG + ([] if kind in ("single", "three") else VERSION_2):
        send(servers, command)
    if kind == "pair":  # the backup compacts the log of server 2 only
        subprocess.run([servers[1].program, "backup", servers[1].clients, f"{root}/backup"], check=True)
        for s in servers:
            pathlib.Path(f"{s.data}.info").write_bytes(subprocess.check_output([s.program, "send", s.clients, "INFO", "replication"]))
    if kind == "moving":
        begin_move(servers)


def main(program: str, output: str, kind: str = "sessions") -> None:
    with tempfile.TemporaryDirectory() as root:
        servers = [Server(program, i, root if kind == "single" else f"{root}/{i}") for i in range(1, SIZES[kind] + 1)]
        try:
            if kind == "sessions":
                write_sessions(servers, root)
            else:
                write_directories(kind, servers, root)
        finally:
            for s in servers:
                s.kill()
        with tarfile.open(output, "x:gz") as archive:
            archive.add(root, ".")


if len(sys.argv) not in (3, 4) or not set(sys.argv[3:]) <= set(SIZES):
    sys.exit(__doc__)
main(*sys.argv[1:])
