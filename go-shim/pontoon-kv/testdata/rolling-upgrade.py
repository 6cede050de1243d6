#!/usr/bin/env python3
"""usage: rolling-upgrade.py OLD-PONTOON-KV NEW-PONTOON-KV

Upgrades three servers on loopback, one at a time, while a client writes. A snapshot goes from an
old leader to a new follower, and from a new leader to an old follower. In the end every server
must have every acknowledged write."""
import re, socket, subprocess, sys, tempfile, threading, time, urllib.request

OLD, NEW = sys.argv[1:]
SERVERS = (1, 2, 3)
TMP = tempfile.TemporaryDirectory()
reserved = {(n, use): socket.create_server(("127.0.0.1", 0)) for n in SERVERS for use in ("listen", "clients", "status")}
ports = {key: s.getsockname()[1] for key, s in reserved.items()}
processes, acknowledged, done = {}, [], threading.Event()
http = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def address(n, use):
    return f"127.0.0.1:{ports[n, use]}"


def start(n, binary):
    members = " ".join(f"{i}={address(i, 'listen')},{address(i, 'clients')}" for i in SERVERS)
    flags = [word for use in ("listen", "clients", "status") for word in ("-" + use, address(n, use))]
    processes[n] = subprocess.Popen([binary, "-id", str(n), "-data", f"{TMP.name}/{n}", "-tls", f"{TMP.name}/tls/{n}",
                                     "-found", members, "-snapshot-bytes", "20000", *flags])


def kill(n):
    processes[n].kill()
    processes.pop(n).wait()


def ask(n, command):
    try:
        with socket.create_connection(("127.0.0.1", ports[n, "clients"]), 10) as s:
            s.sendall(command.encode() + b"\r\n")
            reply = s.makefile()
            line = reply.readline().strip()
            return reply.readline().strip() if re.fullmatch(r"\$\d+", line) else line
    except OSError as error:
        return f"-{error}"


def metric(n, name):
    try:
        text = http.open(f"http://{address(n, 'status')}/metrics", timeout=5).read().decode()
    except OSError:
        return 0
    return float(re.search(rf"^pontoon_raft_{name} (.*)", text, re.M)[1])


def until(what, condition):
    deadline = time.time() + 60
    while not condition():
        assert time.time() < deadline, f"timed out: {what}"
        time.sleep(0.05)


def value(i):
    return f"{i}-" * 50


def write():
    n = 1
    while not done.is_set():
        i = len(acknowledged)
        if ask(n, f"SET key{i} {value(i)}") == "+OK":
            acknowledged.append(i)
        else:
            n = n % 3 + 1
        time.sleep(0.002)


def lead(n):
    def transfer():
        for i in processes:
            ask(i, f"RAFT LEADER {n}")
        return metric(n, "leader")

    until(f"server {n} leads", lambda: metric(n, "leader") or transfer())


def restart(n, binary, leader):
    """Restarts server n once it is so far behind the leader that it needs a snapshot."""
    lead(leader)
    kill(n)
    behind = metric(leader, "last_index")
    until("the leader has compacted its log", lambda: metric(leader, "snapshot_index") > behind + 100)
    target = metric(leader, "commit_index")
    start(n, binary)
    until(f"server {n} has caught up", lambda: metric(n, "applied_index") > target)
    assert metric(leader, "leader"), "the leader has changed"
    print(f"server {n} runs {binary} with a snapshot of server {leader}; {len(acknowledged)} writes so far")


writer = threading.Thread(target=write)
try:
    subprocess.run([OLD, "certificates", f"{TMP.name}/tls", "1", "2", "3"], check=True, capture_output=True)
    for s in reserved.values():
        s.close()
    for n in SERVERS:
        start(n, OLD)
    writer.start()
    until("every server has a snapshot", lambda: all(metric(n, "snapshot_index") for n in SERVERS))
    restart(3, NEW, leader=1)
    restart(2, OLD, leader=3)
    restart(2, NEW, leader=3)
    restart(1, NEW, leader=2)
    done.set()
    writer.join()
    for n in SERVERS:
        lead(n)
        lost = [i for i in acknowledged if ask(n, f"GET key{i}") != value(i)]
        assert not lost, f"server {n} has lost the writes {lost}"
    kill(1)
    subprocess.run([NEW, "check", f"{TMP.name}/1"], check=True, capture_output=True)
    downgrade = subprocess.run([OLD, "check", f"{TMP.name}/1"], capture_output=True, text=True)
    assert "the store has format" in downgrade.stderr, downgrade
    print(f"ok: all {len(acknowledged)} acknowledged writes are on every server")
finally:
    done.set()
    for n in list(processes):
        kill(n)
    TMP.cleanup()
