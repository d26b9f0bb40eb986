// usage: node_test.mjs CASE PORT…
// The cases of node_test.py: ioredis and node-redis, as plain clients of the first port and as
// cluster clients. Each case gets an empty store.
import assert from "node:assert/strict";

const [name, ...ports] = process.argv.slice(2);
const addresses = ports.map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const [socket] = addresses;
const { Redis, createClient, createCluster } = await import(name.startsWith("io") ? "ioredis" : "redis");
const binary = Buffer.from([0, 255, 13, 10]);

async function nodeRedis(RESP) {
  const client = createClient({ socket, RESP });
  await client.connect();
  assert.equal(await client.set("nr", "väl"), "OK");
  assert.equal(await client.get("nr"), "väl");
  assert.equal(await client.get("none"), null);
  assert.equal(await client.incrBy("nr:n", 5), 5);
  const all = await Promise.all(Array.from({ length: 200 }, (_, i) => client.set("nr" + i, i)));
  assert.ok(all.every((reply) => reply === "OK"));
  assert.match(await client.info(), /cluster_enabled:1/);
  await client.close();
}

const cases = {
  async "ioredis"() {
    const client = new Redis(socket);
    await client.flushall();
    assert.equal(await client.set("io", binary), "OK");
    assert.deepEqual(await client.getBuffer("io"), binary);
    assert.equal(await client.append("io:a", "xy"), 2);
    assert.equal(await client.incr("{io}:n"), 1);
    assert.deepEqual(await client.mget("{io}:n", "{io}:none"), ["1", null]);
    assert.equal(await client.dbsize(), 3);
    const replies = await client.pipeline().set("p", 1).get("p").incr("p").get("p").exec();
    assert.deepEqual(replies.map(([, reply]) => reply), ["OK", "1", 2, "2"]);
    await assert.rejects(client.call("NOSUCH"), /unknown command/);
    await client.quit();
  },

  async "ioredis-once"() {
    const client = new Redis(socket);
    // Only a session that is opened at the key's shard is sure to be valid while its slot moves.
    const hasShards = (await client.call("RAFT", "ID")).includes("/");
    const session = await client.call("SESSION", "OPEN", ...(hasShards ? ["io:once"] : []));
    for (let i = 0; i < 3; ++i) {
      assert.equal(await client.call("ONCE", session, 1, "APPEND", "io:once", "x"), 1);
    }
    assert.equal(await client.get("io:once"), "x");
    await client.quit();
  },

  "node-redis-resp2": () => nodeRedis(2),
  "node-redis-resp3": () => nodeRedis(3),

  // The two cluster clients print how many masters they know.
  async "ioredis-cluster"() {
    const client = new Redis.Cluster(addresses);
    for (let i = 0; i < 50; ++i) assert.equal(await client.set("ic" + i, i), "OK");
    for (let i = 0; i < 50; ++i) assert.equal(await client.get("ic" + i), String(i));
    console.log(client.nodes("master").length);
    await client.quit();
  },

  async "node-redis-cluster"() {
    const client = createCluster({ rootNodes: addresses.map((address) => ({ socket: address })) });
    await client.connect();
    for (let i = 0; i < 50; ++i) assert.equal(await client.set("nc" + i, i), "OK");
    for (let i = 0; i < 50; ++i) assert.equal(await client.get("nc" + i), String(i));
    console.log(client.masters.length);
    await client.close();
  },

  async "node-redis-moving"() {
    const client = createClient({ socket, RESP: 3, maintNotifications: "enabled" });
    const errors = [];
    client.on("error", (error) => errors.push(error));
    await client.connect();
    const node = async () => (await client.info("raft")).match(/raft_node_id:(\d+)/)[1];
    const first = await node();
    const operator = createClient({ socket });
    await operator.connect();
    await operator.sendCommand(["RAFT", "TRANSFER"]);
    let increments = 0;
    const deadline = Date.now() + 60_000;
    do {
      const sent = Array.from({ length: 20 }, () => client.incr("moving"));
      increments += (await Promise.all(sent)).length;
    } while ((await node()) === first && Date.now() < deadline);
    assert.notEqual(await node(), first);
    assert.equal(await client.get("moving"), String(increments));
    assert.deepEqual(errors, []);
  },
};

await cases[name]();
process.exit(0);
