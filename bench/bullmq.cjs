// For `bench/collections-vs-redis bullmq`. Takes jobs from a queue, prints a line, and waits for
// one. Then it completes all jobs, which executes BullMQ's largest script once for each.
const { once } = require("node:events");
const { Queue, Worker } = require("bullmq");

const AT_ONCE = 100;
const [port, count] = process.argv.slice(1).map(Number);
const connection = { host: "127.0.0.1", port };

async function main() {
  const queue = new Queue("jobs", { connection });
  const worker = new Worker("jobs", null, { connection, lockDuration: 600_000 });
  const groups = [];
  while (groups.length * AT_ONCE < count) {
    const jobs = Array.from({ length: AT_ONCE }, (_, n) => ({ name: "mail", data: { n } }));
    await queue.addBulk(jobs);
    groups.push(await Promise.all(jobs.map(() => worker.getNextJob("token", { block: false }))));
  }
  console.log("ready");
  await once(process.stdin, "data");
  const { stream } = await worker.client;
  for (const jobs of groups) {
    stream.cork(); // sends the group as one pipeline
    setImmediate(() => stream.uncork());
    await Promise.all(jobs.map((job) => job.moveToCompleted("sent", "token", false)));
  }
  process.exit((await queue.getCompletedCount()) === count ? 0 : 1);
}
main();
