// The BullMQ application of `tests/tiering/trial BINARY queue`. Each line of its input names one of
// the functions in `steps`, and is answered with one line of JSON.
//
// usage: node trial_queue.cjs JOBS PAYLOAD_BYTES SENTINEL_PORT…
const { createHash } = require("node:crypto");
const { createInterface } = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");
const Redis = require("ioredis");

const [backlog, payloadBytes, ...ports] = process.argv.slice(2).map(Number);
const sentinels = ports.map((port) => ({ host: "127.0.0.1", port }));
const connection = { sentinels, name: "mymaster", maxRetriesPerRequest: null };
// Each queue has a hash tag of its own. A second shard gets two of these four slots.
const TAGS = ["{a}", "{b}", "{c}", "{d}"];
const BATCH = 25;
const CONCURRENCY = 16;

// An add is uncertain if it got an error, or if ioredis may have sent it twice.
const [acknowledged, uncertain, processed, completed] = [new Set(), new Set(), new Set(), new Set()];
const [wrong, revived] = [[], []];
const errors = {};
let [nextNumber, closes, repeats, isProducing] = [0, 0, 0, false];
let producers = [];

function note(error) {
  const text = error.message.replace(/\d+/g, "N").slice(0, 70);
  errors[text] = (errors[text] ?? 0) + 1;
}

const client = new Redis(connection).on("error", note).on("close", () => ++closes);
const queues = TAGS.map((prefix) => new Queue("jobs", { connection: client, prefix }).on("error", note));

function payloadOf(id) {
  return createHash("shake256", { outputLength: payloadBytes * 3 / 4 }).update(id).digest("base64");
}

async function add(queue, count) {
  const ids = Array.from({ length: count }, () => `job-${nextNumber++}`);
  const closesBefore = closes;
  try {
    await queue.addBulk(ids.map((jobId) => (
      { name: "mail", data: { payload: payloadOf(jobId) }, opts: { jobId, removeOnComplete: true } })));
    for (const id of ids) acknowledged.add(id);
    if (closes === closesBefore) return;
  } catch (error) {
    note(error);
    await sleep(100);
  }
  for (const id of ids) uncertain.add(id);
}

async function work(job) {
  if (job.data.payload !== payloadOf(job.id)) wrong.push(job.id);
  if (completed.has(job.id)) revived.push(job.id);
  if (processed.has(job.id)) ++repeats;
  processed.add(job.id);
}

async function total(countOf) {
  return (await Promise.all(queues.map(countOf))).reduce((sum, count) => sum + count);
}

const steps = {
  progress() {
    return { added: acknowledged.size, processed: processed.size };
  },

  fill() {
    producers = queues.map(async (queue) => {
      while (acknowledged.size < backlog) await add(queue, BATCH);
    });
  },

  trickle() {
    isProducing = true;
    producers = queues.map(async (queue) => {
      while (isProducing) await Promise.all([add(queue, 1), sleep(50)]);
    });
  },

  async stopProducers() {
    isProducing = false;
    await Promise.all(producers);
  },

  drain() {
    // A job whose worker has lost its connection is given out again when its lock has expired.
    const options = { connection, concurrency: CONCURRENCY, lockDuration: 10_000, stalledInterval: 2000,
                      maxStalledCount: 100, metrics: { maxDataPoints: 10 } };
    for (const prefix of TAGS) {
      new Worker("jobs", work, { ...options, prefix }).on("error", note).on("failed", (_, error) => note(error))
        .on("completed", (job) => completed.add(job.id));
    }
  },

  open() {
    return total((queue) => queue.getJobCountByTypes("wait", "active", "delayed"));
  },

  async outcome() {
    return {
      acknowledged: acknowledged.size, uncertain: uncertain.size, processed: processed.size, repeats, errors,
      // The script that completes a job also increments this counter, so a lost reply can't change it.
      completions: await total(async (queue) => (await queue.getMetrics("completed")).meta.count),
      lost: [...acknowledged].filter((id) => !processed.has(id)),
      wrong,
      revived: revived.filter((id) => !uncertain.has(id)),
      left: await client.keys("*:jobs:job-*[0-9]"),
    };
  },
};

async function main() {
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await steps[line]() ?? null));
  }
  process.exit(0);
}
main();
