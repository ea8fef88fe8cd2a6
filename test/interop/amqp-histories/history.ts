import { Dice } from '../histories/dice.js';
import { Actor, type Delivery, Line } from './actor.js';
import type { Channel } from './client.js';
import { bits } from './frames.js';
import { type Plan, planHistory, type QueuePlan } from './plan.js';

/** What the clients sent in one step, and all that the server then sent or showed. */
export interface Step {
  readonly said: readonly string[];
  readonly heard: readonly string[];
}

export const OPERATOR = 'operator';

/** The clients of one history on one server. The same seed makes the same requests for as long as the answers are the same. */
export class History {
  readonly dice: Dice;
  /** Starts the name of each queue and exchange, so that many histories can share a server. */
  readonly prefix: string;
  readonly plan: Plan;
  /** Declares and publishes, with confirms. It has a connection of its own and holds no messages, so its errors affect nothing else. */
  readonly operator: Actor;
  /** The consumer that has a connection of its own. It owns the exclusive queue. */
  readonly loner: Actor;
  readonly workers: readonly Actor[];
  /** The queues that exist, with their counts. */
  readonly existing: Map<QueuePlan, string> = new Map();
  /** The arguments of earlier bind methods, for unbinding. */
  readonly bindings: { readonly kind: 'queue' | 'exchange'; readonly values: Parameters<Actor['send']>[1][] }[] = [];
  readonly #probes = new Map<QueuePlan, Channel>();
  readonly #sharedLine: Line;
  #serial = 0;

  constructor(seed: number, port: number, prefix: string) {
    this.dice = new Dice(seed);
    this.prefix = prefix;
    this.plan = planHistory(this.dice, prefix);
    this.#sharedLine = new Line(port);
    this.operator = new Actor(OPERATOR, new Line(port), 'confirm');
    this.loner = new Actor('loner', new Line(port), 'plain');
    const second = new Actor('second', this.#sharedLine, this.dice.chance(45) ? 'tx' : 'plain');
    this.workers = [new Actor('first', this.#sharedLine, 'plain'), second, this.loner];
  }

  get actors(): readonly Actor[] {
    return [this.operator, ...this.workers];
  }

  /** Some work goes on in a server after it has answered: a timer for a TTL of 0, and writes that are not yet confirmed. */
  get isBusy(): boolean {
    const expires = [...this.existing].some(([queue, counts]) => queue.arguments['x-message-ttl'] === 0 && !counts.startsWith('0 '));
    return expires || this.operator.awaitsConfirms;
  }

  nextSerial(): number {
    return ++this.#serial;
  }

  someQueue(): QueuePlan {
    const [a, b, c, d] = this.plan.queues;
    return this.dice.pick(b.type === 'stream' ? [a, b, b, b, b, b, c, d] : [a, a, a, b, b, c, d, d]);
  }

  hasConsumer(queue: QueuePlan): boolean {
    return this.workers.some(({ consumer }) => consumer?.queue === queue);
  }

  /**
    Whether the outcome of giving these messages back at once depends on the server's whims. RabbitMQ handles them consumer by consumer
    in no defined order, which shows in a quorum queue, at a waiting consumer and among dead letters.
  */
  isTangled(deliveries: readonly Delivery[]): boolean {
    return deliveries.some(
      ({ queue, holder }) =>
        deliveries.some((other) => other.queue === queue && other.holder !== holder) &&
        (queue.type === 'quorum' || this.hasConsumer(queue) || queue.arguments['x-dead-letter-exchange'] !== undefined),
    );
  }

  /** Acknowledges all that the worker has. */
  async release(worker: Actor): Promise<void> {
    if (worker.mode === 'tx') await worker.call('tx.rollback');
    worker.unacked = [];
    worker.uncommitted = [];
    await worker.send('basic.ack', 0, bits(true));
    if (worker.mode === 'tx') await worker.call('tx.commit');
  }

  /** One round trip through every channel and every queue. Returns the step as far as it has come. */
  async look(): Promise<Step> {
    await Promise.all(this.actors.map((actor) => actor.roundTrip()));
    await Promise.all([...this.existing.keys()].map((queue) => this.#probe(queue)));
    const heard = this.actors.flatMap(({ name, heard: lines, confirms }) =>
      [...lines, ...[...confirms].filter(([, outcome]) => outcome !== '').map(([number, outcome]) => `${outcome} ${number}`)].map(
        (line) => `${name}: ${line}`,
      ),
    );
    const counts = this.plan.queues.map((queue) => `${queue.name}: ${this.existing.get(queue) ?? 'none'}`).join('; ');
    const said = this.actors.filter((actor) => actor.said.length > 0).map((actor) => `${actor.name}: ${actor.said.join(', ')}`);
    return { said: said.map((line) => this.#neutral(line)), heard: [...heard.map((line) => this.#neutral(line)), counts] };
  }

  beginStep(): void {
    for (const actor of this.actors) {
      actor.said = [];
      actor.heard = [];
      actor.confirms.clear();
    }
  }

  /** Removes all that the history has made. */
  async end(): Promise<void> {
    await Promise.all([this.#sharedLine.close(), this.loner.line.close()]);
    try {
      const queues = this.plan.queues.filter(({ exclusive }) => !exclusive);
      for (const { name } of queues) await this.operator.call('queue.delete', 0, this.prefix + name, 0);
      for (const name of ['x', 'y', 'z', 'dlx']) await this.operator.call('exchange.delete', 0, this.prefix + name, 0);
    } finally {
      await this.operator.line.close();
    }
  }

  async #probe(queue: QueuePlan): Promise<void> {
    let channel = this.#probes.get(queue);
    if (channel?.isOpen !== true) {
      channel = await (queue.exclusive ? this.loner.line : this.#sharedLine).openChannel();
      this.#probes.set(queue, channel);
    }
    const { name, fields } = await channel.call('queue.declare', 0, this.prefix + queue.name, bits(true), {});
    // RabbitMQ takes the counts of a stream from statistics that are some seconds old.
    if (name === 'queue.declare-ok')
      this.existing.set(queue, queue.type === 'stream' ? 'stream' : `${fields[1]} ready, ${fields[2]} consumers`);
    else if (fields[0] === 404) this.existing.delete(queue);
    else this.existing.set(queue, fields.join(' '));
  }

  /** Takes out the names that differ from run to run. */
  #neutral(line: string): string {
    return line
      .replaceAll(this.prefix, '')
      .replace(/amq\.(gen|ctag)-[\w-]{22}/g, 'amq.$1-*')
      .replace(/(amq\.rabbitmq\.reply-to\.)[^\s"']+/g, '$1*');
  }
}
