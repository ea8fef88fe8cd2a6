import assert from 'node:assert/strict';
import type { Channel, ConfirmChannel, ConsumeMessage, Options } from 'amqplib';
import { OVERVIEW } from '../../../../src/admin/questions/overview.js';
import { BatchView } from '../../../../src/journal/batch/batch-view.js';
import { FETCH, PRODUCE } from '../../../../src/protocols/kafka/messages/records.js';
import type { RunningNode } from '../../../../src/runtime/main/node.js';
import { eventually } from '../../../resilience/deadline.js';
import type { KafkaClient } from '../../kafka/kafka-client.js';
import { fetchOf, produceOf } from '../../kafka/requests.js';

export const WITH_KAFKA: readonly string[] = ['kafka.tcp.enabled=true', 'kafka.tcp.port=0'];
export const STREAM = { 'x-queue-type': 'stream' } as const;
const WAIT_MS = 60_000;

interface Habits {
  readonly prefetch?: number;
  readonly acknowledges?: boolean;
}

/** What one consumer has received. */
export class Received {
  readonly messages: ConsumeMessage[] = [];
  isCancelled = false;

  /** Consumes with a prefetch, as streams demand. */
  static async from(
    channel: Channel,
    queue: string,
    table: object = {},
    { prefetch = 200, acknowledges = true }: Habits = {},
  ): Promise<Received> {
    const received = new Received();
    await channel.prefetch(prefetch);
    const take = (message: ConsumeMessage | null): void => {
      if (message === null) received.isCancelled = true;
      else received.messages.push(message);
      if (message !== null && acknowledges) channel.ack(message);
    };
    await channel.consume(queue, take, { arguments: table });
    return received;
  }

  get bodies(): string[] {
    return this.messages.map(({ content }) => content.toString());
  }

  async until(count: number): Promise<string[]> {
    await eventually(`${count} messages have come`, () => this.messages.length >= count, WAIT_MS);
    return this.bodies;
  }

  /** Waits for a message that was sent last, so that the test can tell what did not come before it. */
  async upTo(last: string): Promise<string[]> {
    await eventually(`"${last}" has come`, () => this.bodies.includes(last), WAIT_MS);
    return this.bodies;
  }
}

export async function publishAll(
  channel: ConfirmChannel,
  exchange: string,
  key: string,
  bodies: readonly string[],
  options: Options.Publish = {},
): Promise<void> {
  for (const body of bodies) channel.publish(exchange, key, Buffer.from(body), { persistent: true, ...options });
  await channel.waitForConfirms();
}

export async function boundQueue(channel: Channel, name: string, key: string, table: object = {}, exchange = 'amq.topic'): Promise<string> {
  await channel.assertQueue(name, { arguments: table });
  await channel.bindQueue(name, exchange, key);
  return name;
}

/** How many messages the relays have dropped. */
export async function notRelayed(node: RunningNode): Promise<number> {
  const { dropReasons } = OVERVIEW.answers.parse(await node.query({ verb: 'ask', question: OVERVIEW.name, ask: {} }));
  return dropReasons.find(({ reason }) => reason === 'not-relayed')?.total ?? 0;
}

export function numbers(from: number, to: number): string[] {
  return Array.from({ length: to - from }, (_, at) => String(from + at));
}

export async function produce(client: KafkaClient, topic: string, partition: number, batch: Uint8Array): Promise<void> {
  assert.equal((await client.ask(PRODUCE, 9, produceOf(topic, partition, batch))).responses[0].partitionResponses[0].errorCode, 0);
}

/** The first batch of a partition, as Kafka's consumers get it. */
export async function firstBatch(client: KafkaClient, topic: string): Promise<BatchView> {
  const bytes = Buffer.from((await client.ask(FETCH, 11, fetchOf(topic, 0, 0))).responses[0].partitions[0].records ?? []);
  const view = new BatchView();
  view.reset(bytes, 0, 12 + bytes.readInt32BE(8));
  assert.ok(view.isIntact);
  return view;
}
