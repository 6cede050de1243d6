#!/usr/bin/env python3
"""usage: write-fixture.py PONTOON-KV OUT.tar.gz

Writes three data directories with scripts, names from SESSION and a backup, with the given build of pontoon-kv,
whose servers are then killed. The other fixtures come from this script in release 0.2.0."""
import glob
import pathlib
import socket
import subprocess
import sys
import tarfile
import tempfile
import time

IN_SNAPSHOT = [
    [b"SET", b"plain", b"value"], [b"SET", b"empty", b""], [b"SET", b"binary\xff\x00", b"\xfe\r\n\x00"],
    [b"SET", b"deleted", b"x"], [b"SET", b"expiring", b"soon", b"EX", b"1000000"],
    [b"ONCE", b"first", b"7", b"INCRBY", b"counter", b"41"], [b"SET", b"padding", b"p" * 2000],
]
SCRIPT = b"""redis.call('APPEND', 'plain', '+appended'); redis.call('DEL', 'deleted'); redis.call('SET', 'later', ARGV[1])
return redis.call('SET', 'later expiring', 'too', 'PX', '1000000000')"""


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as s:
        return s.getsockname()[1]


class Server:
    def __init__(self, program: str, server_id: int, data: str) -> None:
        self.program, self.id, self.data = program, server_id, data
        self.process: subprocess.Popen | None = None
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


def create_cluster(servers: list[Server]) -> None:
    for s in servers:
        s.start("-peers", ",".join(peer.listen for peer in servers))
    send(servers[:1], [b"RAFT", b"INIT"])
    time.sleep(8)  # the servers join


def write_sessions(servers: list[Server], root: str) -> None:
    """Both the snapshot and the log after it get a session with a command, and one without."""
    def open_session() -> bytes:
        return subprocess.check_output([servers[0].program, "send", servers[0].clients, "SESSION"]).strip()

    create_cluster(servers)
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


def main(program: str, output: str) -> None:
    with tempfile.TemporaryDirectory() as root:
        servers = [Server(program, i, f"{root}/{i}") for i in (1, 2, 3)]
        try:
            write_sessions(servers, root)
        finally:
            for s in servers:
                s.kill()
        with tarfile.open(output, "x:gz") as archive:
            archive.add(root, ".")


if len(sys.argv) != 3:
    sys.exit(__doc__)
main(*sys.argv[1:])
