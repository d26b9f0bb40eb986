// Runs empty jobs through a BullMQ queue for some seconds, and prints the result as bench_load does.
// Each job that the worker completes is replaced by a new one, which is added with a call of its own.
//
// usage: node jobs.cjs PORT CONCURRENCY SECONDS
const { setTimeout } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");

const [port, concurrency, seconds] = process.argv.slice(2).map(Number);
const connection = { host: "127.0.0.1", port };

function fail(error) {
  console.error(error.message);
  process.exit(1);
}

async function main() {
  const name = `jobs-${process.pid}`;
  const queue = new Queue(name, { connection }).on("error", fail);
  const worker = new Worker(name, async () => "sent", { connection, concurrency }).on("error", fail);
  const add = () => queue.add("mail", { added: performance.now() }, { removeOnComplete: true }).catch(fail);
  const times = [];
  worker.on("failed", (_, error) => fail(error));
  worker.on("completed", (job) => {
    times.push(performance.now() - job.data.added);
    add();
  });
  // Twice as many jobs as the worker takes, so that it always finds the next one.
  await Promise.all(Array.from({ length: 2 * concurrency }, add));
  // The first jobs are not counted, because Node.js compiles the library meanwhile.
  do await setTimeout(500 * seconds);
  while (times.length < 2 * concurrency);
  const [first, begin] = [times.length, performance.now()];
  await setTimeout(1000 * seconds);
  const rate = (1000 * (times.length - first)) / (performance.now() - begin);
  const sorted = times.slice(first).sort((a, b) => a - b);
  const [p50, p99] = [0.5, 0.99].map((share) => sorted[Math.floor(share * sorted.length)]);
  console.log(JSON.stringify({ rate, p50, p99, operations: times.length }));
  process.exit(0);
}
main().catch(fail);
