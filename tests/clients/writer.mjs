// usage: writer.mjs ioredis|node-redis KEY SENTINEL_PORT…
// Adds numbers to a set, and prints those that were acknowledged.
import { setTimeout as pause } from "node:timers/promises";

const [library, key, ...ports] = process.argv.slice(2);
const sentinels = ports.map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const ignore = () => {};

async function withIoredis() {
  const { Redis } = await import("ioredis");
  const client = new Redis({
    sentinels, name: "mymaster", failoverDetector: true, sentinelCommandTimeout: 500, commandTimeout: 1000,
  });
  client.on("error", ignore);
  // Reconnect, because ioredis may close for good during a failover; see docs/clients.md.
  client.on("end", () => client.connect().catch(ignore));
  return (number) => client.sadd(key, number);
}

async function withNodeRedis() {
  const { createSentinel } = await import("redis");
  const client = await createSentinel({ name: "mymaster", sentinelRootNodes: sentinels }).on("error", ignore).connect();
  return (number) => client.sAdd(key, number);
}

const add = await (library === "ioredis" ? withIoredis() : withNodeRedis());
for (let number = 0; ; number++) {
  await add(String(number)).then(() => console.log(number), ignore);
  await pause(10);
}
