"""usage: client.py plain|cluster HOST PORT PASSWORD. clients_test.go describes the dialogue."""
import sys
import time

import redis

mode, host, port, password = sys.argv[1:]
kind = redis.RedisCluster if mode == "cluster" else redis.Redis
client = kind(host=host, port=int(port), password=password or None)


def work(key: str) -> None:
    for transaction in (False, True):
        replies = client.pipeline(transaction=transaction).set(key, "1").incr(key).get(key).execute()
        assert replies[0] in (True, b"OK") and replies[1:] == [2, b"2"], replies


def check_lock(name: str) -> None:
    with client.lock(name, timeout=600) as held:
        assert not client.lock(name).acquire(blocking=False)
        held.extend(600)
        assert client.ttl(name) > 600
    assert not client.exists(name), "the lock is not released"


check_lock("python-lock-" + mode)
work("python-" + mode)
print("ready", flush=True)
input()
while True:
    try:
        assert client.get("python-" + mode) == b"2"
        work("python-after-" + mode)
        break
    except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
        print(repr(error), file=sys.stderr)
        time.sleep(0.2)
