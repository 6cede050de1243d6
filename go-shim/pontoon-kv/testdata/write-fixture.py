#!/usr/bin/env python3
"""usage: write-fixture.py PONTOON-KV OUT.tar.gz

Writes the data directory that fixture_test.go expects, with the given build of pontoon-kv."""
import glob, socket, subprocess, sys, tarfile, tempfile, time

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


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as s:
        return s.getsockname()[1]


def send(port, args):
    for _ in range(100):  # until the server leads
        try:
            with socket.create_connection(("127.0.0.1", port)) as s:
                s.sendall(b"*%d\r\n" % len(args) + b"".join(b"$%d\r\n%s\r\n" % (len(a), a) for a in args))
                if s.recv(100)[:1] in (b"+", b":"):
                    return
        except ConnectionRefusedError:
            pass
        time.sleep(0.1)
    sys.exit(f"{args} failed")


with tempfile.TemporaryDirectory() as data:
    port = free_port()
    listen, clients = f"127.0.0.1:{free_port()}", f"127.0.0.1:{port}"
    server = subprocess.Popen([sys.argv[1], "-id", "1", "-data", data, "-insecure", "-listen", listen, "-clients", clients,
                               "-found", f"1={listen},{clients}", "-snapshot-bytes", "2000"])
    try:
        for command in IN_SNAPSHOT:
            send(port, command)
        time.sleep(1)
        assert glob.glob(f"{data}/snapshots/*.snapshot"), "no snapshot was taken"
        for command in IN_LOG:
            send(port, command)
    finally:
        server.kill()
        server.wait()
    with tarfile.open(sys.argv[2], "x:gz") as archive:
        archive.add(data, ".")
