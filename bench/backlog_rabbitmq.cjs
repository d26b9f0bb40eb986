// Fills a quorum queue of RabbitMQ with numbered jobs, or drains it and checks their order.
// At most WINDOW jobs are under way.
//
// usage: node backlog_rabbitmq.cjs fill|drain PORT JOBS BYTES WINDOW
const { once, EventEmitter } = require("node:events");
const { randomBytes } = require("node:crypto");
const { connect } = require("amqplib");

const QUEUE = "jobs";
const [port, jobs, bytes, window] = process.argv.slice(3).map(Number);

async function fill(channel) {
  for (let first = 0; first < jobs; first += window) {
    const count = Math.min(window, jobs - first);
    const bodies = randomBytes(count * bytes);
    for (let at = 0; at < count; at++) {
      const body = bodies.subarray(at * bytes, (at + 1) * bytes);
      body.writeUInt32BE(first + at);
      channel.sendToQueue(QUEUE, body, { persistent: true });
    }
    await channel.waitForConfirms();
  }
}

// Each acknowledgement covers half a window, so that the server can deliver the other half meanwhile.
async function drain(channel) {
  const progress = new EventEmitter();
  const drained = once(progress, "drained");
  let taken = 0;
  await channel.prefetch(window);
  await channel.consume(QUEUE, (message) => {
    if (message?.content.length !== bytes || message.content.readUInt32BE() !== taken) {
      progress.emit("error", new Error(`job ${taken} is wrong`));
      return;
    }
    taken++;
    if (taken % (window / 2) === 0 || taken === jobs) channel.ack(message, true);
    if (taken === jobs) progress.emit("drained");
  });
  await drained;
}

async function main() {
  const connection = await connect(`amqp://127.0.0.1:${port}`, { noDelay: true });
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue(QUEUE, { durable: true, arguments: { "x-queue-type": "quorum" } });
  await { fill, drain }[process.argv[2]](channel);
  await channel.close();
  await connection.close();
}

main().catch((error) => {
  console.error(error.message);
  process.exit(1);
});
