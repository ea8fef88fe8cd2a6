import assert from 'node:assert/strict';
import type { IPublishPacket, Packet } from 'mqtt-packet';
import type { Random } from '../../../../src/base/random.js';
import { eventually } from '../../../resilience/deadline.js';
import { type Message, type Qos, QueueModel } from './queue-model.js';
import { SessionClient } from './session-client.js';

/** Below the name of a life: they overlap, and no topic is matched by all. */
const FILTERS = ['#', '+/state', 'a/#', 'a/+', 'a/state', '+/+', 'b/state'];
const TOPICS = ['a/state', 'a/alarm', 'b/state', 'b/alarm/loud', 'c'];
const LAST = 'last';
const BURST_MAX = 12;
const WINDOWS = [3, 10, 50];

/** The broker as lives see it: other ports after each restart. */
export interface LifeBroker {
  readonly port: number;
  /** Whether it knows that the client is not connected. */
  isAway(clientId: string): Promise<boolean>;
}

/**
 * One durable session from its first CONNECT on, with what can happen to it, at random: subscriptions come and go, it publishes itself, others
 * publish while it is there and while it is away, it acknowledges or not, its connection breaks, the broker is killed. What it gets is
 * compared with the model, message by message.
 */
export class SessionLife {
  readonly #name: string;
  readonly #random: Random;
  readonly #model: QueueModel;
  readonly #broker: LifeBroker;
  readonly #story: string[] = [];
  readonly #held = new Set<number>();
  #window = 50;
  #client: SessionClient | null = null;
  #others: SessionClient | null = null;
  #published = 0;
  #bursts = 0;
  readonly #isOneShard: boolean;
  /** Of QoS 1, acknowledged before a crash: the broker may not have kept that, and they may come once more. */
  #acknowledged = new Map<string, Message>();
  #mayRepeat = new Set<string>();

  constructor(name: string, random: Random, messagesMax: number, isOneShard: boolean, broker: LifeBroker) {
    this.#name = name;
    this.#random = random;
    this.#model = new QueueModel(messagesMax);
    this.#isOneShard = isOneShard;
    this.#broker = broker;
  }

  /** Up to now, to be read when something was wrong. */
  get story(): string {
    return this.#story.join('\n');
  }

  async begin(): Promise<void> {
    await this.#connect();
    await this.#subscribe(LAST, 1, false);
    await this.#subscribe(FILTERS[this.#random.below(FILTERS.length)], 2, false);
  }

  async step(): Promise<void> {
    const { pending } = this.#model;
    if (this.#model.mayHaveFewerInFlight) await this.takeAll();
    if (this.#client === null) {
      if (this.#random.below(3) > 0) await this.#publish(false);
      else await this.#connect();
      return;
    }
    switch (this.#random.below(9)) {
      case 0:
      case 1:
        await this.#publish(false);
        return;
      case 2:
        await this.#publish(true);
        return;
      case 3:
        await this.#takeSome();
        return;
      case 4:
      case 5:
        await this.takeAll();
        return;
      case 6: {
        const filter = FILTERS[this.#random.below(FILTERS.length)];
        if (pending.length > 0 && this.#model.subscriptions.has(this.#under(filter))) return; // Whether it changes what waits is ours to say.
        await this.#subscribe(filter, this.#random.below(3) as Qos, this.#random.below(3) === 0);
        return;
      }
      case 7:
        if (pending.length === 0) await this.#unsubscribe();
        return;
      default:
        await this.#takeSome();
        this.#note('the connection breaks');
        this.#client.cut();
        this.#client = null;
        // Until then it sends to the connection what is published, which is in flight then and beyond the limit of the queue.
        await eventually('the broker knows', () => this.#broker.isAway(this.#name));
    }
  }

  /** The broker is about to be killed: less than the limit waits, for what was in flight will wait too. */
  async prepareCrash(messagesMax: number): Promise<void> {
    if (this.#model.pending.length > messagesMax / 2) await this.takeAll();
    else if (this.#client !== null) await this.#takeSome();
  }

  onCrash(): void {
    this.#note('the broker was killed');
    this.#client?.cut();
    this.#client = null;
    this.#others?.cut();
    this.#others = null;
    this.#mayRepeat = new Set(this.#acknowledged.keys());
    this.#model.onCrash();
  }

  /** All that the session is owed comes, in its order, and nothing else does. */
  async takeAll(): Promise<void> {
    if (this.#client === null) await this.#connect();
    const client = this.#client;
    assert(client !== null);
    this.#published += 1;
    const last = `${this.#published}`;
    this.#note(`takes all ${this.#model.pending.length}; the last is ${last}`);
    await this.#openOthers();
    await this.#sendOther(LAST, last, 1);
    this.#model.publish(this.#under(LAST), last, 1, false, this.#burstOf(false));
    for (let isLast = false; !isLast || this.#model.pending.length > 0;) {
      await client.until(1);
      const packet: Packet | undefined = client.inbox.shift();
      assert(packet !== undefined);
      isLast ||= packet.payload.toString() === last;
      if (this.#isExpected(packet, 0)) this.#forgetFirst(packet);
      client.acknowledge(packet);
    }
    await client.settle(); // Or what it acknowledged last might not arrive.
    assert.deepEqual(this.#model.pending, [], 'these did not come');
    assert.deepEqual(client.inbox, [], 'nothing comes behind the last');
    this.#model.inFlight = 0;
    this.#model.mayHaveFewerInFlight = false;
    this.#mayRepeat.clear();
  }

  async end(): Promise<void> {
    await this.takeAll();
    this.#client?.end();
    this.#others?.end();
  }

  /** As many as its window allows; of these it acknowledges the first few, and the others stay. */
  async #takeSome(): Promise<void> {
    const client = this.#client;
    if (client === null) return;
    if (this.#mayRepeat.size > 0) {
      await this.takeAll(); // What came once more would be taken for what is in its hand.
      return;
    }
    const { pending } = this.#model;
    const done = this.#random.below(Math.min(this.#window, pending.length) + 1);
    this.#note(`takes ${done} of ${pending.length}, and leaves others in its hand`);
    for (let i = 0; i < done; i += 1) {
      await client.until(1);
      const packet: Packet | undefined = client.inbox.shift();
      assert(packet !== undefined);
      if (this.#isExpected(packet, 0)) this.#forgetFirst(packet);
      client.acknowledge(packet);
    }
    const inHand = Math.min(this.#window, pending.length);
    await client.until(inHand);
    for (let i = 0; i < inHand; i += 1) this.#isExpected(client.inbox[i], i);
    await client.settle();
    assert.ok(client.inbox.length <= inHand, `${client.inbox.length} came into a window of ${this.#window}`);
    this.#model.inFlight = Math.max(inHand, this.#model.inFlight); // The window may have been wider before.
  }

  /** @returns false: it came once more, as it may. */
  #isExpected({ topic, payload, qos }: IPublishPacket, from: number): boolean {
    const objection = this.#model.objection({ topic, payload: payload.toString(), qos }, from);
    if (objection === null) return true;
    if (qos === 1 && this.#mayRepeat.delete(payload.toString())) return false;
    throw new Error(`message ${payload} to ${topic} with QoS ${qos} came: ${objection}`);
  }

  #forgetFirst({ payload, qos }: IPublishPacket): void {
    const message = this.#model.pending.shift();
    if (qos === 1 && message !== undefined) this.#acknowledged.set(payload.toString(), message);
    if (this.#model.inFlight > 0) this.#model.inFlight -= 1;
  }

  async #connect(): Promise<void> {
    this.#window = WINDOWS[this.#random.below(WINDOWS.length)];
    this.#note(`connects with a window of ${this.#window}; ${this.#model.pending.length} wait, ${this.#model.inFlight} of them in flight`);
    this.#model.applyLimit();
    this.#bursts += 1;
    this.#client = await SessionClient.open(this.#broker.port, this.#name, false, this.#window, this.#held);
  }

  async #subscribe(filter: string, qos: Qos, noLocal: boolean): Promise<void> {
    this.#note(`subscribes to ${filter} with QoS ${qos}${noLocal ? ' and No Local' : ''}`);
    await this.#client?.subscribe(this.#under(filter), qos, noLocal);
    this.#model.subscriptions.set(this.#under(filter), { qos, noLocal });
  }

  async #unsubscribe(): Promise<void> {
    const filters = [...this.#model.subscriptions.keys()].filter((filter) => filter !== this.#under(LAST));
    if (filters.length === 0) return;
    const filter = filters[this.#random.below(filters.length)];
    this.#note(`unsubscribes from ${filter}`);
    await this.#client?.unsubscribe(filter);
    this.#model.subscriptions.delete(filter);
  }

  async #publish(isOwn: boolean): Promise<void> {
    const count = 1 + this.#random.below(BURST_MAX);
    const isBurst = this.#random.below(2) === 0;
    const burst = this.#burstOf(isBurst);
    this.#note(
      `${isOwn ? 'it publishes' : 'others publish'} ${this.#published + 1} to ${this.#published + count}${isBurst ? ' at once' : ''}`,
    );
    if (!isOwn) await this.#openOthers();
    const answers: Promise<void>[] = [];
    for (let i = 0; i < count; i += 1) {
      const topic = TOPICS[this.#random.below(TOPICS.length)];
      const qos = (1 + this.#random.below(2)) as 1 | 2;
      this.#published += 1;
      const payload = `${this.#published}`;
      this.#story.push(`    ${payload} to ${topic} with QoS ${qos}`);
      const answer = isOwn ? this.#client?.publish(this.#under(topic), payload, qos) : this.#sendOther(topic, payload, qos);
      if (isBurst && answer !== undefined) answers.push(answer);
      else await answer;
      this.#model.publish(this.#under(topic), payload, qos, isOwn, burst);
    }
    await Promise.all(answers);
  }

  /** What is live comes as it is committed: on several shards in order for each topic alone. */
  #burstOf(isAtOnce: boolean): number {
    if (this.#client === null) return 0;
    if (!this.#isOneShard) return this.#bursts;
    this.#bursts += 1;
    return isAtOnce ? this.#bursts : 0;
  }

  async #openOthers(): Promise<void> {
    this.#others ??= await SessionClient.open(this.#broker.port, `${this.#name}-others`, true, 65_535);
  }

  async #sendOther(topic: string, payload: string, qos: 1 | 2): Promise<void> {
    await this.#others?.publish(this.#under(topic), payload, qos);
  }

  #under(name: string): string {
    return `${this.#name}/${name}`;
  }

  #note(line: string): void {
    this.#story.push(line);
  }
}
