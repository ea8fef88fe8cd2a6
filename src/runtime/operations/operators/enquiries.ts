import { BrokerError } from '../../../base/errors.js';
import { isClusterFront } from '../../../base/shard-numbers.js';
import type { ShardId } from '../../../broker/core/model.js';
import { laneCountAt, shapeOfPlan } from '../../../journal/placement.js';
import type { ClusterView, ShardReply } from '../../cluster/member/ports.js';
import type { ShardAnswer, ShardOrder } from '../../serving/shard/orders.js';
import type { ShardAnswers, ShardQuestion } from '../../serving/shard/questions.js';

/** A shard that has not answered by then counts as silent. */
export const ANSWER_MS_MAX = 5000;
/** Questions under way; an operator's scripts must not fill the memory of main. */
const OPEN_MAX = 10_000;
/** The interval at which a waiting query looks for the next leader of its lane. */
const RETRY_MS = 50;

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
   * Asks a shard of the broker: in a cluster a lane or a front, wherever it runs. A lane that is changing its leader is waited for.
   * @returns null if the shard is down, goes down, or is silent for too long. @throws BrokerError RMQ-1024 if it cannot answer.
   */
  async ask<K extends ShardQuestion['kind']>(
    shard: ShardId,
    question: Extract<ShardQuestion, { kind: K }>,
  ): Promise<{ readonly body: ShardAnswers[K] } | null> {
    const cluster = this.#memberView();
    if (!this.isServing(shard) && cluster?.awaitsLeader(shard) !== true) return null;
    const answer = await (cluster === null
      ? this.#askThread(shard, question)
      : this.#await(null, (ticket) => this.#askInCluster(cluster, shard, question, ticket)));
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

  #askInCluster(cluster: ClusterView, shard: ShardId, question: ShardQuestion, ticket: number, lanes = laneCountOf(cluster, shard)): void {
    // A change must not be made after its caller has heard that the deadline passed.
    if (!this.#open.has(ticket)) return;
    const retry = (): void => void setTimeout(() => this.#askInCluster(cluster, shard, question, ticket, lanes), RETRY_MS);
    const onAnswer = (reply: ShardReply | null): void => {
      const answer = reply as ShardAnswer | null; // The question determines the type of the body.
      if (answer !== null || isClusterFront(shard)) this.#close(ticket, answer);
      else void isRepeatable(question).then((mayRepeat) => (mayRepeat ? retry() : this.#close(ticket, null)));
    };
    // After a split, the lane's answer would silently lack the log groups that have left it.
    if (laneCountOf(cluster, shard) !== lanes) this.#close(ticket, null);
    else if (cluster.awaitsLeader(shard)) retry();
    else if (cluster.isServing(shard)) cluster.askShard(shard, question, onAnswer);
    else this.#close(ticket, null);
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

/** The main thread loads the code of the queries only when it needs it. */
function isRepeatable(question: ShardQuestion): Promise<boolean> {
  return import('../../serving/shard/queries.js').then(
    ({ findQuery }) => findQuery(question)?.isRepeatable === true,
    () => false,
  );
}

/** It changes when the lane splits. */
function laneCountOf({ plan }: ClusterView, shard: ShardId): number | null {
  return plan === null ? null : isClusterFront(shard) ? 0 : laneCountAt(shard, shapeOfPlan(plan));
}
