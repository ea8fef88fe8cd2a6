// Two workers share the jobs of an AMQP queue. A job that fails goes back to the queue and is tried again.
import amqp from 'amqplib';
import { start } from 'robustmq';

const broker = await start();
const connection = await amqp.connect(broker.addresses.amqp);

const jobs = new Set(['photo-1', 'photo-2', 'photo-3', 'photo-4']);
const sender = await connection.createConfirmChannel();
await sender.assertQueue('thumbnails', { durable: true });
for (const job of jobs) sender.sendToQueue('thumbnails', Buffer.from(job), { persistent: true });
await sender.waitForConfirms(); // The jobs are on the disk now.

async function work(name, onAllDone) {
  const channel = await connection.createChannel();
  await channel.prefetch(1); // A worker gets its next job when it has finished the last one.
  await channel.consume('thumbnails', (message) => {
    const job = message.content.toString();
    if (job === 'photo-2' && !message.fields.redelivered) {
      console.log(`${name} failed at ${job}`);
      channel.nack(message);
      return;
    }
    console.log(`${name} finished ${job}`);
    channel.ack(message);
    jobs.delete(job);
    if (jobs.size === 0) onAllDone();
  });
  return channel;
}

let workers;
await new Promise((resolve) => {
  workers = [work('worker 1', resolve), work('worker 2', resolve)];
});
for (const channel of await Promise.all(workers)) await channel.close();
await connection.close();
await broker.stop();
