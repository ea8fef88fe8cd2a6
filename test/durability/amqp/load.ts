import assert from 'node:assert/strict';
import type { Channel, ChannelModel, ConsumeMessage } from 'amqplib';
import type { SeededRandom } from '../../../src/base/random.js';
import { closeQuietly, confirmChannel, connectTo } from '../../protocols/amqp/connections.js';
import { eventually, pass } from '../../resilience/deadline.js';
import { QueueLedger, type Sent } from './ledger.js';

/*
  Publishers with confirms and consumers with transactions, which connect again whenever their broker goes away:

    classic, quorum    each to its queue
    fan                a fanout exchange, to fan-classic and fan-quorum
    work               its consumer rejects everything, to the queue dead

  The commit of a transaction is how a consumer learns that its settlements are flushed.
*/

const QUORUM = { 'x-queue-type': 'quorum', 'x-delivery-limit': -1 };
const QUEUES: Readonly<Record<string, Record<string, unknown>>> = {
  classic: {},
  quorum: QUORUM,
  'fan-classic': {},
  'fan-quorum': QUORUM,
  work: { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'dead' },
  dead: {},
};
const ROUTES = [
  { exchange: '', key: 'classic', queues: ['classic'] },
  { exchange: '', key: 'quorum', queues: ['quorum'] },
  { exchange: 'fan', key: '', queues: ['fan-classic', 'fan-quorum'] },
  { exchange: '', key: 'work', queues: ['work', 'dead'] },
] as const;
const TX = { select: 0x5a_000a, commit: 0x5a_0014 } as const;
const UNCONFIRMED_MAX = 20;
const PREFETCH = 50;
/** Each publisher pauses when one of its queues is so far behind. */
const BACKLOG_MAX = 300;
const RETRY_MS = 30;
const WAIT_MS_MAX = 120_000;
const SIZES = [8, 100, 100, 1000, 1000, 5000];
/** One message in so many is longer than a frame, and takes the journal's way for long commits. */
const LONG_ONE_IN = 300;
const LONG_BYTES = 300_000;

interface Publisher {
  readonly route: (typeof ROUTES)[number];
  readonly confirmed: number[];
  next: number;
  run: number;
}

function bodyOf({ run, sequence }: Sent, bytes: number): Buffer {
  const body = Buffer.alloc(bytes, sequence % 251);
  body.writeUInt32BE(run, 0);
  body.writeUInt32BE(sequence, 4);
  return body;
}

/** amqplib has the methods of transactions in its tables, and no functions for them. Each answer follows its request in number. */
async function askTx(channel: Channel, method: number): Promise<void> {
  await Reflect.get(channel, 'rpc').call(channel, method, {}, method + 1);
}

export class AmqpLoad {
  readonly #ports: () => readonly number[];
  readonly #random: SeededRandom;
  readonly #ledgers: ReadonlyMap<string, QueueLedger>;
  readonly #publishers: readonly Publisher[] = ROUTES.map((route) => ({ route, confirmed: [], next: 0, run: 0 }));
  readonly #connections = new Set<ChannelModel>();
  #clients: Promise<void>[] = [];
  #state: 'running' | 'draining' | 'ended' = 'running';
  #marks = 0;
  #lastError: unknown = null;

  /** @param ports those of the nodes that run now. */
  constructor(ports: () => readonly number[], random: SeededRandom, isCluster: boolean) {
    const order = isCluster ? 'first-deliveries' : 'strict';
    this.#ports = ports;
    this.#random = random;
    this.#ledgers = new Map(Object.keys(QUEUES).map((queue) => [queue, new QueueLedger(queue, queue === 'dead' ? 'none' : order)]));
  }

  /** Declares the topology, once: the clients rely on it after every crash. */
  async start(): Promise<void> {
    await this.#withChannel('the topology is declared', async (channel) => {
      await channel.assertExchange('fan', 'fanout');
      for (const [queue, options] of Object.entries(QUEUES)) await channel.assertQueue(queue, { arguments: options });
      for (const queue of ['fan-classic', 'fan-quorum']) await channel.bindQueue(queue, 'fan', '');
    });
    this.#clients = [
      ...this.#publishers.map((publisher) => this.#keepConnected((connection) => this.#publish(connection, publisher))),
      ...[...this.#ledgers.values()].map((ledger) => this.#keepConnected((connection) => this.#consume(connection, ledger))),
    ];
  }

  /** Waits until every queue has settled a random number of further messages. The next crash comes in the middle of the load. */
  async progress(): Promise<void> {
    const more = 20 + this.#random.below(200);
    const goals = [...this.#ledgers.values()].map((ledger) => [ledger, ledger.settled + more] as const);
    const late = (): string[] => goals.filter(([{ settled }, goal]) => settled < goal).map(([{ queue }]) => queue);
    await eventually('every queue makes progress', () => late().length === 0, WAIT_MS_MAX).catch(() =>
      assert.fail(`no progress in ${late().join(', ')}; the last error was ${this.#lastError}\n${this.#faults().join('\n')}`),
    );
    assert.deepEqual(this.#faults(), []);
  }

  /** Checks that the declaration and the deletion of the previous call have lasted, and makes new ones. */
  async changeTopology(): Promise<void> {
    const mark = this.#marks;
    this.#marks += 1;
    if (mark > 0) assert.ok(await this.#exists(`mark-${mark - 1}`), 'a queue that was declared is there');
    if (mark > 1) assert.ok(!(await this.#exists(`mark-${mark - 2}`)), 'a queue that was deleted stays away');
    await this.#withChannel('the topology is changed', async (channel) => {
      await channel.assertQueue(`mark-${mark}`);
      await channel.deleteQueue(`mark-${mark - 1}`);
    });
  }

  /** Stops publishing, and checks that every confirmed message has reached each of its queues. @returns a summary. */
  async finish(): Promise<string> {
    this.#state = 'draining';
    const lost = (): string[] =>
      this.#publishers.flatMap(({ route, confirmed }) =>
        route.queues.flatMap((queue) => {
          const missing = this.#ledgerOf(queue).missingOf(confirmed);
          return missing.length === 0 ? [] : [`${queue}: ${missing.length} confirmed messages are lost, such as ${missing.slice(0, 5)}`];
        }),
      );
    await eventually('the queues are drained', () => lost().length === 0, WAIT_MS_MAX).catch(() => {});
    assert.deepEqual([...lost(), ...this.#faults()], []);
    const sum = (counts: readonly number[]): number => counts.reduce((total, count) => total + count, 0);
    const ledgers = [...this.#ledgers.values()];
    const confirmed = sum(this.#publishers.map((publisher) => publisher.confirmed.length));
    const settled = sum(ledgers.map((ledger) => ledger.settled));
    return `${confirmed} confirmed, ${settled} settled, ${sum(ledgers.map(({ redelivered }) => redelivered))} redelivered, none lost`;
  }

  async close(): Promise<void> {
    this.#state = 'ended';
    await Promise.all([...this.#connections].map(closeQuietly));
    await Promise.all(this.#clients);
  }

  #faults(): string[] {
    return [...this.#ledgers.values()].flatMap(({ faults }) => faults);
  }

  #ledgerOf(queue: string): QueueLedger {
    return this.#ledgers.get(queue) ?? assert.fail(queue);
  }

  async #exists(queue: string): Promise<boolean> {
    let exists = true;
    await this.#withChannel('a queue is looked up', async (channel) => {
      await channel.checkQueue(queue).catch((error: Error) => {
        if (!error.message.includes('404')) throw error;
        exists = false;
      });
    });
    return exists;
  }

  #withChannel(what: string, use: (channel: Channel) => Promise<void>): Promise<void> {
    return eventually(what, () => this.#tryConnection(async (connection) => await use(await confirmChannel(connection))), WAIT_MS_MAX);
  }

  async #keepConnected(use: (connection: ChannelModel) => Promise<void>): Promise<void> {
    while (this.#state !== 'ended') {
      await this.#tryConnection(use);
      await pass(RETRY_MS);
    }
  }

  /** @returns whether `use` came to its end. */
  async #tryConnection(use: (connection: ChannelModel) => Promise<void>): Promise<boolean> {
    const ports = this.#ports();
    let connection: ChannelModel | null = null;
    try {
      if (ports.length === 0) return false;
      connection = await connectTo(ports[this.#random.below(ports.length)]);
      this.#connections.add(connection);
      if (this.#state !== 'ended') await use(connection);
      return true;
    } catch (error) {
      this.#lastError = error;
      return false;
    } finally {
      if (connection !== null) {
        await closeQuietly(connection);
        this.#connections.delete(connection);
      }
    }
  }

  /** A message without a confirm is not sent again, so no queue may have one twice. */
  async #publish(connection: ChannelModel, publisher: Publisher): Promise<void> {
    const channel = await confirmChannel(connection);
    const { route, confirmed } = publisher;
    const random = this.#random;
    let isOpen = true;
    let unconfirmed = 0;
    channel.once('close', () => {
      isOpen = false;
    });
    publisher.run += 1;
    const ledgers = route.queues.map((queue) => this.#ledgerOf(queue));
    while (isOpen && this.#state !== 'ended') {
      const isAhead = ledgers.some(({ acknowledged }) => confirmed.length - acknowledged > BACKLOG_MAX);
      for (; this.#state === 'running' && !isAhead && unconfirmed < UNCONFIRMED_MAX; unconfirmed += 1) {
        const sequence = publisher.next;
        publisher.next += 1;
        const bytes = random.below(LONG_ONE_IN) === 0 ? LONG_BYTES : SIZES[random.below(SIZES.length)];
        const options = { persistent: true, headers: { bytes } };
        channel.publish(route.exchange, route.key, bodyOf({ run: publisher.run, sequence }, bytes), options, (error) => {
          unconfirmed -= 1;
          if (error === null) confirmed.push(sequence);
        });
      }
      await pass(2 + random.below(15));
    }
  }

  async #consume(connection: ChannelModel, ledger: QueueLedger): Promise<void> {
    const channel = await connection.createChannel();
    const held: ConsumeMessage[] = [];
    let isOpen = true;
    channel.on('error', (error) => {
      this.#lastError = error;
    });
    channel.once('close', () => {
      isOpen = false;
    });
    await askTx(channel, TX.select);
    await channel.prefetch(PREFETCH);
    await channel.consume(ledger.queue, (message) => {
      if (message === null) return ledger.fault('its consumer was cancelled');
      const { content, properties, fields } = message;
      const sent = { run: content.readUInt32BE(0), sequence: content.readUInt32BE(4) };
      if (!content.equals(bodyOf(sent, properties.headers?.bytes))) ledger.fault(`${sent.sequence} has another body`);
      ledger.onDelivered(sent, fields.redelivered);
      held.push(message);
    });
    while (isOpen && this.#state !== 'ended') {
      // Every other message may stay behind, so that settlements leave holes.
      const keepsSome = this.#random.below(4) === 0;
      const all = held.splice(0);
      const batch = all.filter((_, index) => !keepsSome || index % 2 === 0);
      held.push(...all.filter((message) => !batch.includes(message)));
      for (const message of batch) {
        if (ledger.queue === 'work') channel.reject(message, false);
        else channel.ack(message);
        ledger.onAcknowledged(message.content.readUInt32BE(4));
      }
      if (batch.length > 0) await askTx(channel, TX.commit);
      for (const { content } of batch) ledger.onSettled(content.readUInt32BE(4));
      await pass(2 + this.#random.below(15));
    }
  }
}
