"""usage: library.py django-redis|limits|redis-py HOST PORT WORKERS. libraries_test.go describes the output."""
import os
import sys
import threading
import time
from collections.abc import Callable

import redis

LIFETIME = 3  # of a lock, in seconds
library, host, port, workers = sys.argv[1:]
url = f"redis://{host}:{port}"


def report(first: int, last: int) -> None:
    if first <= last:
        os.write(1, b"%d %d\n" % (first, last))


def now() -> int:
    return time.monotonic_ns() // 1000


def counting(increment: Callable[[], int]) -> Callable[[], None]:
    def step() -> None:
        value = increment()
        report(value, value)

    return step


def django_redis() -> Callable[[], None]:
    from django.conf import settings
    from django.core.cache import cache

    settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": url}})
    cache.set("visits", 0, timeout=None)
    return counting(lambda: cache.incr("visits"))


def limits() -> Callable[[], None]:
    from limits.storage import RedisStorage

    storage = RedisStorage(url)
    return counting(lambda: storage.incr("window", 3600))


def redis_py() -> Callable[[], None]:
    client = redis.Redis(host, int(port))

    def step() -> None:
        lock, sent = client.lock("redis-py", timeout=LIFETIME), now()
        if lock.acquire(blocking=False):
            first = now()
            time.sleep(0.002)
            report(first, min(now(), sent + LIFETIME * 10**6))
            lock.release()

    return step


def repeat(step: Callable[[], None]) -> None:
    while True:
        try:
            step()
        except (redis.RedisError, OSError) as error:
            print(repr(error), file=sys.stderr)
        time.sleep(0.01)


chosen = {"django-redis": django_redis, "limits": limits, "redis-py": redis_py}[library]()
for _ in range(int(workers)):
    threading.Thread(target=repeat, args=[chosen]).start()
