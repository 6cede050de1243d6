#!/usr/bin/env python3
"""usage: write-fixture.py PONTOON-KV OUT.tar.gz [cluster]

Writes the data directory that fixture_test.go expects, with the given build of pontoon-kv. With
"cluster" it writes the directories of two servers, their INFO and a backup, which f46fc80 cannot."""
import glob, pathlib, socket, subprocess, sys, tarfile, tempfile, time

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


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as s:
        return s.getsockname()[1]


def send(ports, args):
    for port in ports * 100:  # until a server leads
        try:
            with socket.create_connection(("127.0.0.1", port)) as s:
                s.sendall(b"*%d\r\n" % len(args) + b"".join(b"$%d\r\n%s\r\n" % (len(a), a) for a in args))
                if s.recv(100)[:1] in (b"+", b":"):
                    return
        except ConnectionRefusedError:
            pass
        time.sleep(0.1)
    sys.exit(f"{args} failed")


program, is_cluster = sys.argv[1], sys.argv[3:] == ["cluster"]
with tempfile.TemporaryDirectory() as root:
    ports = {i: free_port() for i in ((1, 2) if is_cluster else (1,))}
    data = {i: f"{root}/{i}" if is_cluster else root for i in ports}
    listen, clients = {i: f"127.0.0.1:{free_port()}" for i in ports}, {i: f"127.0.0.1:{ports[i]}" for i in ports}
    members = " ".join(f"{i}={listen[i]},{clients[i]}" for i in ports)
    servers = [subprocess.Popen([program, "-id", str(i), "-data", data[i], "-insecure", "-listen", listen[i], "-clients", clients[i],
                                 "-found", members, "-snapshot-bytes", "2000"]) for i in ports]
    try:
        for command in IN_SNAPSHOT:
            send(list(ports.values()), command)
        time.sleep(1)
        assert all(glob.glob(f"{data[i]}/snapshots/*.snapshot") for i in ports), "no snapshot was taken"
        for command in IN_LOG + VERSION_2 * is_cluster:
            send(list(ports.values()), command)
        if is_cluster:  # the backup compacts the log of server 2 only
            subprocess.run([program, "backup", clients[2], f"{root}/backup"], check=True)
            for i in ports:
                pathlib.Path(f"{root}/{i}.info").write_bytes(subprocess.check_output([program, "send", clients[i], "INFO", "replication"]))
    finally:
        for server in servers:
            server.kill()
            server.wait()
    with tarfile.open(sys.argv[2], "x:gz") as archive:
        archive.add(root, ".")
