// The application for BullMQ. application.py describes its roles.
const { openSync, writeSync } = require("node:fs");
const { createInterface } = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");

const sentinels = process.env.SENTINELS.split(",").map((address) => {
  const [host, port] = address.split(":");
  return { host, port: Number(port) };
});
const connection = { sentinels, name: "mymaster", failoverDetector: true, sentinelCommandTimeout: 500,
                     connectTimeout: 1000 };
// The check for stalled jobs runs more often than by default, so that a trial need not wait a minute for it.
const STALLED = { lockDuration: 15000, stalledInterval: 2000, maxStalledCount: 100 };
const trace = openSync(process.env.TRACE, "a");

function note(kind, job, detail = "") {
  const seconds = Number(process.hrtime.bigint()) / 1e9;
  writeSync(trace, `${seconds.toFixed(6)} ${process.pid} ${kind} ${job.replace("job-", "")} ${detail}\n`);
}

function complain(error) {
  console.error(error.message);
}

// ioredis closes for good if it hears of a failover while it reconnects. The delay lets BullMQ reconnect first, if it
// has closed the connection itself.
function keepOpen(client) {
  client.on("end", async () => {
    await sleep(500);
    if (client.status === "end") client.connect().catch(complain);
  });
}

async function produce() {
  const queue = new Queue("jobs", { connection }).on("error", complain);
  keepOpen(await queue.backend.connection.client);
  for await (const line of createInterface({ input: process.stdin })) {
    const job = `job-${line}`;
    note("pushed", job);
    // ioredis sends a request again after a failover. BullMQ ignores a second job with the same id.
    queue.add("perform", {}, { jobId: job, removeOnComplete: { age: 60 } }).then(
      () => note("acknowledged", job),
      (error) => note("failed", job, error.message.slice(0, 100)));
  }
}

async function work() {
  const stalls = new Map();
  async function perform(job) {
    if (job.stalledCounter > (stalls.get(job.id) ?? 0)) {
      stalls.set(job.id, job.stalledCounter);
      note("requeued", job.id, "by the check for stalled jobs");
    }
    note("received", job.id);
    note("ran", job.id);
    await sleep(Math.random() * Number(process.env.JOB_MS_MAX));
  }
  const worker = new Worker("jobs", perform, { connection, concurrency: Number(process.env.CONCURRENCY), ...STALLED })
    .on("error", complain)
    .on("completed", (job) => note("finished", job.id));
  keepOpen(await worker.backend.connection.client);
  keepOpen(await worker.backend.blockingConnection.client);
}

// The worker itself requeues the active jobs whose locks have expired.
async function recover() {
  const queue = new Queue("jobs", { connection });
  console.log(String(await queue.getJobCountByTypes("waiting", "active")));
  process.exit(0);
}

({ produce, work, recover })[process.argv[2]]();
