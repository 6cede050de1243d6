// usage: client.mjs ioredis|node-redis|node-redis-tuned plain|cluster HOST PORT PASSWORD. clients_test.go describes the
// dialogue. node-redis-tuned takes the settings for a cluster from the variable SETTINGS, as JSON.
import assert from "node:assert";
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";

const [library, mode, host, port, secret] = process.argv.slice(2);
const password = secret || undefined;
let client, batches;
if (library === "ioredis") {
  const { Redis, Cluster } = await import("ioredis");
  client = mode === "cluster" ? new Cluster([{ host, port }], { redisOptions: { password } }) : new Redis({ host, port, password });
  client.on("error", (error) => console.error(error.message));
  const run = async (batch, key) => (await batch.set(key, "1").incr(key).get(key).exec()).map(([error, reply]) => {
    if (error) throw error;
    return reply;
  });
  batches = [(key) => run(client.pipeline(), key), (key) => run(client.multi(), key)];
} else {
  const { createClient, createCluster } = await import("redis");
  const url = `redis://${host}:${port}`;
  const settings = library === "node-redis-tuned" ? JSON.parse(process.env.SETTINGS) : {};
  for (const name in settings) { // the library would ignore a name that it does not know
    assert.throws(() => createCluster({ rootNodes: [{ url }], [name]: -1 }), TypeError, `${name} is not a setting`);
  }
  const options = { rootNodes: [{ url }], defaults: { password }, ...settings };
  client = mode === "cluster" ? createCluster(options) : createClient({ url, password });
  await client.on("error", (error) => console.error(error.message)).connect();
  const queue = (key) => client.multi().set(key, "1").incr(key).get(key);
  batches = [(key) => queue(key).execAsPipeline(), (key) => queue(key).exec()];
}

async function work(key) {
  for (const batch of batches) assert.deepEqual(await batch(key), ["OK", 2, "2"]);
}

await work(library + mode);
console.log("ready");
await once(process.stdin, "data");
for (;;) {
  try {
    assert.equal(await client.get(library + mode), "2");
    await client.set(library + mode, "2"); // follows a redirect, if the client reached a follower
    await work(library + mode + "-after");
    process.exit(0);
  } catch (error) {
    if (error instanceof assert.AssertionError) throw error;
    console.error(error.message);
    await setTimeout(200);
  }
}
