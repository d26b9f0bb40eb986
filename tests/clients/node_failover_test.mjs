// usage: node_failover_test.mjs CLIENT PORT…
// Writes with ioredis or node-redis while node_test.py kills and restarts servers. It prints each
// line of its standard input after 50 further writes, and checks all writes when the input ends.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";

const [name, ...ports] = process.argv.slice(2);
const addresses = ports.map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const { Redis, createClient, createCluster } = await import(name.startsWith("io") ? "ioredis" : "redis");

async function until(what, holds) {
  for (const end = Date.now() + 60_000; !(await holds()); await pause(10)) {
    assert.ok(Date.now() < end, `not within 60 s: ${what}`);
  }
}

// Whether a client library reports this error for requests that were pending during the kill.
const isOfTheKill = ({ code, message }) =>
  /^(UNKNOWN|CLUSTERDOWN|TRYAGAIN) |Socket closed unexpectedly|Connection is closed|max retries/.test(message) ||
  ["ECONNRESET", "ECONNREFUSED", "EPIPE"].includes(code);

// Writes each key once while `disturb` runs. At the end, all acknowledged keys must exist.
async function writesWhile(client, disturb) {
  const acknowledged = [];
  let stopped = false;
  const writing = (async () => {
    for (let i = 0; !stopped; ++i) {
      try {
        assert.equal(await client.set(`${name}:${i}`, i), "OK");
        acknowledged.push(i);
      } catch (error) {
        if (!isOfTheKill(error)) throw error;
        await pause(5);
      }
    }
  })();
  const more = (count) => {
    const enough = acknowledged.length + count;
    return Promise.race([writing, until(`${count} more writes`, () => acknowledged.length >= enough)]);
  };
  try {
    await disturb(() => more(50));
    await more(50);
  } finally {
    stopped = true;
    await writing;
  }
  for (const i of acknowledged) assert.equal(await client.get(`${name}:${i}`), String(i));
}

const io = (client) => client.on("error", () => {});
const nodeRedis = (client) => client.on("error", () => {}).connect();

const clients = {
  "ioredis": () => io(new Redis(addresses[0])),
  "ioredis-cluster": () => io(new Redis.Cluster(addresses)),
  "node-redis": () => nodeRedis(createClient({ socket: addresses[0] })),
  "node-redis-cluster": () =>
    nodeRedis(createCluster({ rootNodes: addresses.map((socket) => ({ socket })) })),
};

await writesWhile(await clients[name](), async (moreWrites) => {
  for await (const line of createInterface({ input: process.stdin })) {
    await moreWrites();
    console.log(line);
  }
});
process.exit(0);
