// usage: library.mjs rate-limiter-flexible|redlock HOST PORT WORKERS. libraries_test.go describes the output.
import { setTimeout } from "node:timers/promises";
import { Redis } from "ioredis";
import { RateLimiterRedis } from "rate-limiter-flexible";
import Redlock from "redlock";

const lifetime = 3000; // of a lock, in milliseconds
const [library, host, port, workers] = process.argv.slice(2);
const client = new Redis({ host, port }).on("error", (error) => console.error(error.message));
const limiter = new RateLimiterRedis({ storeClient: client, points: 1e9, duration: 3600 });
const redlock = new Redlock([client], { retryCount: 0 }); // so that the lifetime starts after the time in sent
const now = () => Math.floor(performance.now() * 1000);

function report(first, last) {
  if (first <= last) console.log(`${first} ${last}`);
}

const steps = {
  async "rate-limiter-flexible"() {
    const { consumedPoints } = await limiter.consume("user");
    report(consumedPoints, consumedPoints);
  },
  async redlock() {
    const sent = now();
    const lock = await redlock.lock("redlock", lifetime).catch(() => null);
    if (!lock) return;
    const first = now();
    await setTimeout(2);
    report(first, Math.min(now(), sent + lifetime * 1000));
    await lock.unlock();
  },
};

async function repeat() {
  for (;;) {
    await steps[library]().catch((error) => console.error(error.message));
    await setTimeout(10);
  }
}

for (let i = 0; i < Number(workers); i++) repeat();
