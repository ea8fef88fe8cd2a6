import type { TestContext } from 'node:test';
import { amqpBroker } from '../broker.js';
import { type Fields, PROTOCOL_HEADER } from './frames.js';
import { RawClient } from './raw-client.js';

/** The port of the broker under test. With RABBITMQ_PORT the tests run against a RabbitMQ, to compare. A few depend on its version. */
export async function brokerPort(): Promise<number> {
  return Number(process.env.RABBITMQ_PORT ?? (await amqpBroker()).port);
}

/** Returns when `connection.start` has come. */
export async function startRaw(context: TestContext): Promise<RawClient> {
  const client = new RawClient(await brokerPort());
  context.after(() => void client.socket.destroy());
  client.send(PROTOCOL_HEADER);
  await client.expect('connection.start');
  return client;
}

/** Logs in, and opens channel 1. */
export async function openRaw(context: TestContext, tune: Fields<'connection.tune-ok'> = {}): Promise<RawClient> {
  const client = await startRaw(context);
  await client.openConnection(tune);
  return client;
}
