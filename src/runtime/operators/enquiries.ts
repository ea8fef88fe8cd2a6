import { BrokerError } from '../../base/errors.js';
import type { ShardId } from '../../broker/core/model.js';
import type { ClusterView } from '../cluster/ports.js';
import type { ShardAnswer, ShardOrder } from '../shard/orders.js';
import type { ShardAnswers, ShardQuestion } from '../shard/questions.js';

/** A shard that has not answered by then counts as silent. */
export const ANSWER_MS_MAX = 5000;
/** Questions under way; an operator's scripts must not fill the memory of main. */
const OPEN_MAX = 10_000;

export interface EnquiryHost {
  isServing(shard: ShardId): boolean;
  post(shard: ShardId, order: ShardOrder): void;
}

interface Open {
  /** Null if the question went through the cluster, which reports the end of a shard itself. */
  readonly thread: number | null;
  readonly done: (answer: ShardAnswer | null) => void;
}

/** Questions of main that shards have not answered yet. */
export class Enquiries {
  readonly #host: EnquiryHost;
  readonly #answerMsMax: number;
  readonly #cluster: ClusterView | null;
  readonly #open = new Map<number, Open>();
  #ticketLast = 0;

  constructor(host: EnquiryHost, answerMsMax: number = ANSWER_MS_MAX, cluster: ClusterView | null = null) {
    this.#host = host;
    this.#answerMsMax = answerMsMax;
    this.#cluster = cluster;
  }

  isServing(shard: ShardId): boolean {
    return (this.#memberView() ?? this.#host).isServing(shard);
  }

  get openCount(): number {
    return this.#open.size;
  }

  /**
   * Asks a shard of the broker: in a cluster a lane or a front, wherever it runs.
   * @returns null if the shard is down, goes down, or is silent for too long. @throws BrokerError RMQ-1024 if it cannot answer.
   */
  async ask<K extends ShardQuestion['kind']>(
    shard: ShardId,
    question: Extract<ShardQuestion, { kind: K }>,
  ): Promise<{ readonly body: ShardAnswers[K] } | null> {
    if (!this.isServing(shard)) return null;
    const cluster = this.#memberView();
    const answer = await (cluster === null
      ? this.#askThread(shard, question)
      : this.#await(null, (ticket) => cluster.askShard(shard, question, (given) => this.#close(ticket, given))));
    if (answer === null) return null;
    if (answer.fault !== null) throw new BrokerError('RMQ-1024', `(shard ${shard}: ${answer.fault})`);
    return { body: answer.body as ShardAnswers[K] }; // A shard answers in the kind of the question.
  }

  /** Waits until a shard thread of this node has carried out its earlier orders. @returns false if it does not answer. */
  async ordersDone(thread: number): Promise<boolean> {
    // The question takes the same port as the orders, also in a cluster: through the hub it could overtake them.
    return this.#host.isServing(thread) && (await this.#askThread(thread, { kind: 'orders-done' })) !== null;
  }

  /** Late answers are ignored. */
  onAnswer(ticket: number, answer: ShardAnswer): void {
    this.#close(ticket, answer);
  }

  /** A shard thread of this node has died. */
  onShardDown(thread: number): void {
    for (const [ticket, open] of [...this.#open]) if (open.thread === thread) this.#close(ticket, null);
  }

  #memberView(): ClusterView | null {
    return this.#cluster === null || this.#cluster.plan === null ? null : this.#cluster;
  }

  #askThread(thread: number, question: ShardQuestion): Promise<ShardAnswer | null> {
    return this.#await(thread, (ticket) => this.#host.post(thread, { kind: 'query', ticket, question }));
  }

  #await(thread: number | null, send: (ticket: number) => void): Promise<ShardAnswer | null> {
    if (this.#open.size >= OPEN_MAX) return Promise.resolve(null);
    this.#ticketLast += 1;
    const ticket = this.#ticketLast;
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.#close(ticket, null), this.#answerMsMax);
      const done = (given: ShardAnswer | null): void => {
        clearTimeout(timer);
        resolve(given);
      };
      this.#open.set(ticket, { thread, done });
      send(ticket);
    });
  }

  #close(ticket: number, answer: ShardAnswer | null): void {
    const open = this.#open.get(ticket);
    this.#open.delete(ticket);
    open?.done(answer);
  }
}
