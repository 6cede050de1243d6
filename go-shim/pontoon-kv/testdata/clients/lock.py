"""The manual's lock, which needs no script."""
import secrets

import redis


def acquire(client: redis.Redis, name: str, lifetime_ms: int) -> bytes | None:
    token = secrets.token_bytes(16)
    return token if client.set(name, token, nx=True, px=lifetime_ms) else None


def release(client: redis.Redis, name: str, token: bytes) -> None:
    def delete_if_held(pipe: redis.client.Pipeline) -> None:
        is_held = pipe.get(name) == token
        pipe.multi()
        if is_held:
            pipe.delete(name)

    client.transaction(delete_if_held, name)  # WATCH name, and repeat if it changes
