// BullMQ for queues_test.py, which describes the roles.
const { Queue, Worker } = require("bullmq");

const connection = new Function(`${process.env.SETUP}; return connection;`)();
const [role, ...words] = process.argv.slice(2);
const data = (number) => ({ number, payload: "x".repeat(3000) });

function work() {
  new Worker("jobs", async () => {}, { connection, concurrency: 4 })
    .on("error", console.error)
    .on("completed", (job) => console.log(`done ${job.data.number}`));
}

async function push(queue, first, end) {
  for (let number = Number(first); number < Number(end); ++number) {
    await queue.add("perform", data(number));
    console.log(`pushed ${number}`);
  }
}

async function load(queue, count) {
  const jobs = Array(250).fill({ name: "perform", data: data(0) });
  for (let added = 0; added < Number(count); added += jobs.length) await queue.addBulk(jobs);
}

const drain = (queue) => queue.drain();
const clean = (queue) => queue.clean(0, 0, "wait");

if (role === "work") {
  work();
} else {
  const queue = new Queue("jobs", { connection });
  ({ push, load, drain, clean })[role](queue, ...words).then(() => process.exit(0));
}
