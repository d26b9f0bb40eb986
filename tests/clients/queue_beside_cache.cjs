// The application of tests/clients/queue-beside-cache. Until its standard input ends, it adds and
// processes BullMQ jobs and writes to a cache. Then it prints the outcome of the jobs, as JSON.
const { Queue, Worker } = require("bullmq");
const Redis = require("ioredis");

const sentinels = process.env.SENTINEL_PORTS.split(",").map((text) => ({ host: "127.0.0.1", port: Number(text) }));
const connection = { sentinels, name: "mymaster", maxRetriesPerRequest: null };
const PAGE = "x".repeat(4000);
const ignore = () => {};

let running = true;
process.stdin.on("end", () => { running = false; }).resume();

async function produce(queue) {
  const added = [];
  for (let number = 0; running; ++number) {
    const jobId = `job-${number}`;
    await queue.add("mail", { number }, { jobId }).then(() => added.push(jobId), ignore);
  }
  return added;
}

async function overflow(errors) {
  const cache = new Redis(connection).on("error", ignore);
  let bytes = 0;
  for (let number = 0; running;) {
    const pipeline = cache.pipeline();
    for (let left = 50; left > 0; --left) pipeline.set(`page:${number++}`, PAGE);
    for (const [error] of await pipeline.exec()) {
      if (!error) bytes += PAGE.length;
      else if (error.message.startsWith("OOM")) errors.oom += 1;
    }
  }
  return bytes;
}

async function main() {
  const queue = new Queue("jobs", { connection }).on("error", ignore);
  const worked = new Set();
  const errors = { oom: 0 };
  // A job whose worker has lost its connection is given out again when its lock has expired.
  const options = { connection, concurrency: 20, lockDuration: 5000, stalledInterval: 2000, maxStalledCount: 100 };
  new Worker("jobs", async (job) => void worked.add(job.id), options).on("error", ignore);
  const [added, cacheBytes] = await Promise.all([produce(queue), overflow(errors)]);
  const deadline = Date.now() + 60_000;
  while (await queue.getJobCountByTypes("wait", "active") > 0 && Date.now() < deadline) {
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  const completed = new Set(await queue.getRanges(["completed"], 0, -1));
  const stored = await Promise.all(added.map((id) => queue.getJob(id)));
  const lost = added.filter((id, at) => !worked.has(id) || !completed.has(id) || !stored[at]);
  console.log(JSON.stringify({ added: added.length, lost, cacheBytes, oom: errors.oom }));
  process.exit(0);
}
main();
