import assert from 'node:assert/strict';
import type { ConfirmChannel } from 'amqplib';
import mqtt from 'mqtt';
import { eventually, pass } from '../../../resilience/deadline.js';
import { closeQuietly, confirmChannel, connectTo } from '../connections.js';
import { boundQueue, Received, STREAM } from './clients.js';

/** Where clients find one node. */
export interface Door {
  readonly mqttUrl: string;
  readonly amqpPort: number;
}

const TOPICS = 8;
const IN_FLIGHT = 20;
const WAIT_MS = 120_000;
/** The ways of a message, and the queues in which each must end. */
const WAYS = {
  mqtt: ['fed-a', 'fed-b', 'fed-stream'],
  delayed: ['due'],
  dead: ['dead-stream'],
  stream: ['plain-stream'],
} as const;
type Way = keyof typeof WAYS;

/** Sends each message once over every way of the crossing, so none may arrive twice, and each acknowledged one must arrive. */
export class RelayLoad {
  readonly #acknowledged: Record<Way, string[]> = { mqtt: [], delayed: [], dead: [], stream: [] };
  #sent = 0;

  get counts(): number[] {
    return Object.values(this.#acknowledged).map(({ length }) => length);
  }

  async declare({ amqpPort }: Door): Promise<void> {
    const connection = await connectTo(amqpPort);
    const channel = await confirmChannel(connection);
    await boundQueue(channel, 'fed-a', 'fed.#');
    await boundQueue(channel, 'fed-b', 'fed.*', { 'x-queue-type': 'quorum' });
    await boundQueue(channel, 'fed-stream', 'fed.#', STREAM);
    await channel.assertExchange('delayed', 'x-delayed-message', { arguments: { 'x-delayed-type': 'fanout' } });
    await boundQueue(channel, 'due', '', {}, 'delayed');
    for (const name of ['dead-stream', 'plain-stream']) await channel.assertQueue(name, { arguments: STREAM });
    await channel.assertQueue('dying', { messageTtl: 50, deadLetterExchange: '', deadLetterRoutingKey: 'dead-stream' });
    await closeQuietly(connection);
  }

  /** Publishes until every way has so many further acknowledgements, and goes on while `fault` runs. */
  async during(door: () => Door, count: number, fault: () => Promise<unknown>): Promise<void> {
    const before = this.counts;
    const end = new AbortController();
    const keepUp = async (publish: (door: Door, signal: AbortSignal) => Promise<void>): Promise<void> => {
      while (!end.signal.aborted)
        await publish(door(), end.signal).then(
          () => pass(20),
          () => pass(50),
        );
    };
    const publishers = [keepUp((at, signal) => this.#overMqtt(at, signal)), keepUp((at, signal) => this.#overAmqp(at, signal))];
    try {
      await eventually('every way takes messages', () => this.counts.every((now, at) => now >= before[at] + count), WAIT_MS);
      await fault();
    } finally {
      end.abort();
      await Promise.all(publishers);
    }
  }

  async check({ amqpPort }: Door): Promise<void> {
    const connection = await connectTo(amqpPort);
    for (const [way, queues] of Object.entries(WAYS))
      for (const queue of queues) {
        const acknowledged = this.#acknowledged[way as Way];
        const received = await Received.from(
          await confirmChannel(connection),
          queue,
          queue.endsWith('stream') ? { 'x-stream-offset': 'first' } : {},
        );
        const missing = (): string[] => {
          const bodies = new Set(received.bodies);
          return acknowledged.filter((body) => !bodies.has(body));
        };
        await eventually('', () => missing().length === 0, WAIT_MS).catch(() => assert.fail(`${queue} lacks ${missing().slice(0, 20)}`));
        assert.equal(new Set(received.bodies).size, received.bodies.length, `no message is twice in ${queue}`);
        if (way !== 'delayed') expectOrder(queue, received.bodies, new Set(acknowledged));
      }
    await closeQuietly(connection);
  }

  async #overMqtt({ mqttUrl }: Door, signal: AbortSignal): Promise<void> {
    const client = await mqtt.connectAsync(mqttUrl, { protocolVersion: 5, reconnectPeriod: 0, connectTimeout: 2000 }, false);
    const line = this.#sent++;
    client.on('error', () => {});
    await this.#pump(
      signal,
      (stop) => client.once('close', stop),
      (number, next) => {
        const body = `${line}/${number % TOPICS} ${number}`;
        client.publish(`fed/${number % TOPICS}`, body, { qos: number % TOPICS === 0 ? 2 : 1 }, (error) => next('mqtt', body, !error));
      },
    );
    client.end(true);
  }

  async #overAmqp({ amqpPort }: Door, signal: AbortSignal): Promise<void> {
    const connection = await connectTo(amqpPort);
    const channel: ConfirmChannel = await confirmChannel(connection);
    const line = this.#sent++;
    const targets = [
      ['delayed', 'delayed', ''],
      ['dead', '', 'dying'],
      ['stream', '', 'plain-stream'],
    ] as const;
    await this.#pump(
      signal,
      (stop) => channel.once('close', stop),
      (number, next) => {
        const [way, exchange, key] = targets[number % targets.length];
        const body = `${line} ${number}`;
        const headers = { 'x-delay': 1 + ((number * 37) % 1500) };
        // amqplib calls back for a closing channel before that says so.
        channel.publish(exchange, key, Buffer.from(body), { persistent: true, headers }, (error) =>
          setImmediate(() => next(way, body, !error)),
        );
      },
    );
    await closeQuietly(connection);
  }

  /** Keeps some messages in flight until the connection ends or the signal comes. */
  #pump(
    signal: AbortSignal,
    onClosed: (stop: () => void) => void,
    send: (number: number, next: (way: Way, body: string, isAcknowledged: boolean) => void) => void,
  ): Promise<void> {
    return new Promise((resolve) => {
      let [number, isOver] = [0, signal.aborted];
      const stop = (): void => {
        isOver = true;
        signal.removeEventListener('abort', stop);
        resolve();
      };
      const next = (way: Way, body: string, isAcknowledged: boolean): void => {
        if (isAcknowledged) this.#acknowledged[way].push(body);
        else stop();
        if (!isOver) send(number++, next);
      };
      onClosed(stop);
      signal.addEventListener('abort', stop);
      if (isOver) stop();
      while (!isOver && number < IN_FLIGHT) send(number++, next);
    });
  }
}

/** A body is the name of a connection and topic, and a rising number. */
function expectOrder(queue: string, bodies: readonly string[], acknowledged: ReadonlySet<string>): void {
  const last = new Map<string, number>();
  for (const body of bodies.filter((one) => acknowledged.has(one))) {
    const [line, number] = body.split(' ');
    assert.ok(Number(number) > (last.get(line) ?? -1), `"${body}" is in its place in ${queue}`);
    last.set(line, Number(number));
  }
}
