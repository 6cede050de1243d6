"""usage: client.py plain|cluster HOST PORT PASSWORD. clients_test.go describes the dialogue."""
import sys
import time

import lock
import redis

mode, host, port, password = sys.argv[1:]
kind = redis.RedisCluster if mode == "cluster" else redis.Redis
client = kind(host=host, port=int(port), password=password or None)


def work(key: str) -> None:
    for transaction in (False, True):
        replies = client.pipeline(transaction=transaction).set(key, "1").incr(key).get(key).execute()
        assert replies[0] in (True, b"OK") and replies[1:] == [2, b"2"], replies


def check_lock(name: str) -> None:
    first = lock.acquire(client, name, 600_000)
    assert first and lock.acquire(client, name, 600_000) is None
    lock.release(client, name, first)
    second = lock.acquire(client, name, 600_000)
    lock.release(client, name, first)
    assert second and client.get(name) == second, "a former holder has released the lock"
    lock.release(client, name, second)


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
