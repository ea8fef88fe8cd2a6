import assert from 'node:assert/strict';
import type { Random } from '../../../src/base/random.js';
import type { Dial } from '../../protocols/rocketmq/remoting-client.js';
import { COMMIT, RemotingClient, ROLLBACK } from '../../protocols/rocketmq/remoting-client.js';
import type { Frame, Received } from '../../protocols/rocketmq/remoting-frames.js';
import { jsonOf, messagesOf, sentPosition } from '../../protocols/rocketmq/remoting-frames.js';
import type { Fault } from './ledger.js';
import { placeOf, RocketMqLedger } from './ledger.js';

/* RocketMQ clients that send, delay, recall, transact, pop, send back, commit offsets and lock, on a real broker or a simulated one. */

export const LOAD_SETTINGS: readonly string[] = [
  'rocketmq.broker.enabled=true',
  'rocketmq.transaction_timeout=500ms',
  'rocketmq.transaction_check_interval=500ms',
  'rocketmq.transaction_checks_max=1000',
];

const QUEUES = 4;
const [ORDERED, HELD] = ['ordered', 'held'];
const GROUP = 'workers';
const INVISIBLE_MS = 1000;
const BACK_OFF_MS = 50;
const LOCK_MS = 59_000;
const FINISH_MS = 60_000;

export interface LoadSurroundings {
  readonly dial: Dial;
  readonly random: Random;
  /** The usual pause of a producer between its messages. */
  readonly paceMs: number;
  sleep(delayMs: number): Promise<unknown>;
  nowMs(): number;
}

export class RocketMqLoad {
  readonly ledger: RocketMqLedger = new RocketMqLedger();
  /** Confirmed operations of each kind. */
  readonly done = { sent: 0, delayed: 0, recalled: 0, transactions: 0, checks: 0, acknowledged: 0, commits: 0 };
  readonly #world: LoadSurroundings;
  readonly #clients: RemotingClient[] = [];
  /** The outcome of each transaction whose producer has decided. */
  readonly #outcomes = new Map<string, number>();
  #phase: 'producing' | 'draining' | 'over' = 'producing';
  #producers: Promise<void>[] = [];
  #names = 0;
  #lockedAtMs = 0;

  constructor(world: LoadSurroundings) {
    this.#world = world;
  }

  async start(): Promise<void> {
    const admin = this.#newClient();
    for (const topic of [ORDERED, HELD]) await this.#insist(() => admin.putTopic(topic, QUEUES));
    await this.#insist(() => admin.putTopic(`%RETRY%${GROUP}`));
    await this.#insist(() => admin.ask(200, {}, { groupName: GROUP, retryMaxTimes: 1_000_000 }));
    const steps = [this.#send, this.#send, this.#delay, this.#transact, this.#transact, this.#commitAndLock];
    this.#producers = steps.map((step) => this.#repeat('draining', step));
    for (const topic of [ORDERED, ORDERED, HELD, HELD]) void this.#repeat('over', (client) => this.#consume(client, topic));
    void this.#repeat('over', async (client) => {
      await client.announceProducer('checker');
      await this.#world.sleep(300);
    });
  }

  /** Waits until the clients have had some success with sends, transactions and pops. */
  async progress(): Promise<void> {
    const before = { ...this.done };
    const endMs = this.#world.nowMs() + 2 * FINISH_MS;
    while ((['sent', 'transactions', 'acknowledged'] as const).some((kind) => this.done[kind] < before[kind] + 20)) {
      assert.ok(this.#world.nowMs() < endMs, `no progress from ${JSON.stringify(before)} to ${JSON.stringify(this.done)}`);
      await this.#world.sleep(10);
    }
    await this.#world.sleep(this.#world.random.below(300));
    assert.deepEqual(this.ledger.faults, []);
  }

  stopProducing(): void {
    this.#phase = 'draining';
  }

  /** Lets the consumers catch up, and judges what the broker has stored. */
  async finish(): Promise<readonly Fault[]> {
    const { ledger } = this;
    const world = this.#world;
    const endMs = world.nowMs() + FINISH_MS;
    let busy = this.#producers.length;
    this.stopProducing();
    for (const producer of this.#producers) void producer.then(() => (busy -= 1));
    await world.sleep(2000); // Recalled messages would be due by then.
    for (const auditor = this.#newClient(); ; await world.sleep(1000)) {
      const log = [...(await this.#read(auditor, ORDERED, QUEUES)), ...(await this.#read(auditor, HELD, QUEUES))];
      const missing = ledger.missing(log, await this.#read(auditor, `%RETRY%${GROUP}`, 1));
      if (busy > 0) missing.push({ kind: 'unanswered', text: `${busy} producers still wait` });
      if (missing.length > 0 && world.nowMs() < endMs) continue;
      ledger.judge(log);
      this.close();
      return [...ledger.faults, ...missing];
    }
  }

  close(): void {
    this.#phase = 'over';
    for (const client of this.#clients) client.close();
  }

  #newClient(): RemotingClient {
    const client = new RemotingClient(this.#world.dial);
    client.isBinary = this.#clients.push(client) % 2 === 0;
    client.onRequest = ({ code, fields }) => {
      const outcome = this.#outcomes.get(fields.msgId);
      if (code !== 39 || outcome === undefined || this.#phase === 'over') return;
      this.done.checks += 1;
      void client.endTransaction(Number(fields.commitLogOffset), outcome);
    };
    return client;
  }

  async #repeat(until: 'draining' | 'over', step: (client: RemotingClient) => Promise<void>): Promise<void> {
    const { random, paceMs } = this.#world;
    for (const client = this.#newClient(); this.#phase !== until && this.#phase !== 'over';) {
      await step.call(this, client);
      await this.#world.sleep(client.isConnected ? 1 + random.below(2 * paceMs) : BACK_OFF_MS);
    }
  }

  async #insist(request: () => Promise<Frame>, codes: readonly number[] = [0]): Promise<Frame> {
    for (const endMs = this.#world.nowMs() + FINISH_MS; ; await this.#world.sleep(BACK_OFF_MS)) {
      const frame = await request();
      if (codes.includes(frame.code)) return frame;
      assert.ok(this.#world.nowMs() < endMs, `code ${frame.code}: ${frame.remark}`);
    }
  }

  #newName(kind: string): string {
    this.#names += 1;
    return `${kind}-${this.#names}`;
  }

  async #send(client: RemotingClient): Promise<void> {
    const body = this.#newName('sent');
    const queue = this.#world.random.below(QUEUES);
    const promised = this.ledger.promise(body, 'open');
    const { code, fields } = await client.send(ORDERED, body, {}, { e: queue });
    if (code !== 0) return;
    promised.fate = 'owed';
    promised.place = placeOf({ topic: ORDERED, queue, offset: Number(fields.queueOffset) });
    this.done.sent += 1;
  }

  async #delay(client: RemotingClient): Promise<void> {
    const { random } = this.#world;
    const body = this.#newName('delayed');
    const promised = this.ledger.promise(body, 'open', this.#world.nowMs() + 1 + random.below(1500));
    const { code, fields } = await client.send(
      HELD,
      body,
      { UNIQ_KEY: body, TIMER_DELIVER_MS: promised.notBeforeMs },
      { e: random.below(QUEUES) },
    );
    if (code !== 0) return;
    this.done.delayed += 1;
    const { recallHandle } = fields;
    if (recallHandle === undefined || random.below(3) > 0) promised.fate = 'owed';
    else if ((await client.ask(370, { topic: HELD, recallHandle })).code === 0) {
      promised.fate = 'banned';
      this.done.recalled += 1;
    }
  }

  /** A producer rolls back what it is not sure to have sent. Some outcomes are told only when the broker asks. */
  async #transact(client: RemotingClient): Promise<void> {
    const { random } = this.#world;
    const body = this.#newName('transaction');
    const prepared = await client.prepare(HELD, body, 'producers', { e: random.below(QUEUES) });
    const outcome = prepared.code === 0 && random.below(3) > 0 ? COMMIT : ROLLBACK;
    this.#outcomes.set(body, outcome);
    this.ledger.promise(body, outcome === COMMIT ? 'owed' : 'banned', this.#world.nowMs() - 1000);
    if (prepared.code !== 0 || random.below(5) === 0) return;
    const { code } = await client.endTransaction(
      sentPosition(prepared),
      outcome,
      'producers',
      random.below(2) === 0 ? { topic: HELD } : {},
    );
    if (code !== 0) return;
    // The confirmed outcome is final. If the broker has forgotten it and asks, the opposite answer makes that visible.
    this.#outcomes.set(body, outcome === COMMIT ? ROLLBACK : COMMIT);
    this.done.transactions += 1;
  }

  async #commitAndLock(client: RemotingClient): Promise<void> {
    const queue = { consumerGroup: 'pullers', topic: ORDERED, queueId: 0 };
    const read = await client.ask(14, queue);
    if (read.code === 0 && Number(read.fields.offset) < this.done.commits)
      this.ledger.report('offset lost', `${read.fields.offset} after ${this.done.commits}`);
    if (read.code !== 0) return;
    const commit = await client.ask(15, { ...queue, commitOffset: this.done.commits + 1 });
    if (commit.code === 0) this.done.commits += 1;
    const locks = async (clientId: string): Promise<boolean> => {
      const frame = await client.lock(clientId, 'pullers', ORDERED);
      return frame.code === 0 && jsonOf(frame).lockOKMQSet.length > 0;
    };
    const isHeld = (): boolean => this.#world.nowMs() < this.#lockedAtMs + LOCK_MS;
    if (isHeld() && (await locks('rival')) && isHeld()) this.ledger.report('lock lost', 'two clients have locked one queue');
    const askedMs = this.#world.nowMs();
    if (await locks('owner')) this.#lockedAtMs = askedMs;
  }

  async #consume(client: RemotingClient, topic: string): Promise<void> {
    const order = topic === ORDERED;
    const frame = await client.pop(GROUP, topic, { invisibleTime: INVISIBLE_MS, pollTime: 2000, order });
    const queues = [...Map.groupBy(messagesOf(frame), ({ queue }) => queue).values()];
    for (const messages of queues)
      for (const [at, message] of messages.entries())
        this.ledger.onPopped(message, this.#world.nowMs(), Number(frame.fields.popTime) + INVISIBLE_MS, order && at === 0);
    const runs = order ? queues : queues.flat().map((message) => [message]);
    await Promise.all(
      runs.map(async (messages) => {
        for (const message of messages) if (this.#phase === 'over' || !(await this.#settle(client, message))) return;
      }),
    );
  }

  /** @returns whether the message is acknowledged. */
  async #settle(client: RemotingClient, message: Received): Promise<boolean> {
    const { ledger } = this;
    const choice = this.#phase === 'producing' ? this.#world.random.below(message.topic === ORDERED ? 400 : 20) : -1;
    if (choice === 0) return false;
    if (choice === 1) {
      ledger.onLeaseChanged(message, 0);
      const { code, fields } = await client.settle(GROUP, message, 2 * INVISIBLE_MS);
      if (code === 0) ledger.onLeaseChanged(message, Number(fields.popTime) + 2 * INVISIBLE_MS);
      return false;
    }
    if (choice === 2 && (await client.ask(36, { group: GROUP, offset: message.position, delayLevel: 1 })).code === 0)
      ledger.sentBack.add(message.body);
    ledger.onAckSent(message, this.#world.nowMs());
    if ((await client.settle(GROUP, message)).code !== 0) return false;
    ledger.onAcked(message);
    this.done.acknowledged += 1;
    return true;
  }

  async #read(client: RemotingClient, topic: string, queues: number): Promise<Received[]> {
    const log: Received[] = [];
    for (let queueId = 0; queueId < queues; queueId += 1)
      for (let offset = 0, code = 0; code !== 19;) {
        const frame = await this.#insist(() => client.pull('auditors', topic, offset, { queueId, maxMsgNums: 1000 }), [0, 19, 20, 21]);
        log.push(...messagesOf(frame));
        [offset, code] = [Number(frame.fields.nextBeginOffset), frame.code];
      }
    return log;
  }
}
