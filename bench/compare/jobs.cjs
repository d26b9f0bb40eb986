// Runs empty jobs through a BullMQ queue. Each line of the input is a number of seconds. For that
// long, every completed job is replaced by a new one. When the queue is empty again, the result is
// printed as bench_load does it.
//
// usage: node jobs.cjs PORT
const { createInterface } = require("node:readline");
const { Queue, Worker } = require("bullmq");

const CONCURRENCY = 50;
// Keep twice the worker's concurrency in flight, so that the worker never runs out of jobs.
const JOBS = 2 * CONCURRENCY;
const connection = { host: "127.0.0.1", port: Number(process.argv[2]) };

function fail(error) {
  console.error(error.message);
  process.exit(1);
}

const queue = new Queue("mail", { connection }).on("error", fail);
const worker = new Worker("mail", async () => "sent", { connection, concurrency: CONCURRENCY });
worker.on("error", fail).on("failed", (_, error) => fail(error));

function add() {
  queue.add("mail", { added: performance.now() }, { removeOnComplete: true }).catch(fail);
}

async function run(seconds, jobsMin) {
  const [begin, times] = [performance.now(), []];
  let open = JOBS;
  await new Promise((resolve) => {
    worker.removeAllListeners("completed").on("completed", (job) => {
      times.push(performance.now() - job.data.added);
      if (performance.now() < begin + 1000 * seconds || times.length < jobsMin) add();
      else if (--open === 0) resolve();
    });
    for (let i = 0; i < JOBS; ++i) add();
  });
  const [elapsed, count] = [(performance.now() - begin) / 1000, times.length];
  times.sort((a, b) => a - b);
  const [p50, p99] = [0.5, 0.99].map((share) => times[Math.floor(share * count)]);
  return { seconds: elapsed, offered: count, answered: count, p50, p99 };
}

async function main() {
  let jobsMin = 3000; // The first run must be long enough to warm up the JIT compiler.
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await run(Number(line), jobsMin)));
    jobsMin = 0;
  }
  process.exit(0);
}
main().catch(fail);
