import { BrokerError } from '../../base/errors.js';
import { isClusterFront } from '../../base/shard-numbers.js';
import type { ShardId } from '../../broker/core/model.js';
import type { OperatorAnswer, OperatorAsk, OperatorQuestionName } from '../../broker/operator/questions.js';
import type { ShardAnswers, ShardQuestion } from '../shard/questions.js';
import type { BrokerShards } from './broker-shards.js';
import type { Enquiries } from './enquiries.js';
import type { Silent } from './questions.js';

/** Answers of all shards that gave one. */
export interface Heard<T> extends Silent {
  readonly bodies: readonly (readonly [shard: ShardId, body: T])[];
}

/** Questions about what log groups hold. In a cluster only lanes are asked, so their answers are complete while a node is down. */
const ABOUT_LOGS: ReadonlySet<ShardQuestion['kind'] | OperatorQuestionName> = new Set([
  'totals',
  'partitions',
  'seek',
  'journal',
  'record-times',
  'transactions',
  'tier-status',
  'tier-upload',
  'tier-evict',
  'tier-objects',
  'tier-collect',
  'retained',
  'retained-of',
  'delete-retained',
  'delayed',
  'cancel-delayed',
  'clear-delayed',
  'consumer-groups',
  'count-groups',
  'group-members',
  'group-partitions',
  'set-group-offsets',
  'delete-consumer-group',
]);

/** Asks several shards at once. On the main thread. */
export class ShardPoll {
  readonly #shards: BrokerShards;
  readonly #enquiries: Enquiries;

  constructor(shards: BrokerShards, enquiries: Enquiries) {
    this.#shards = shards;
    this.#enquiries = enquiries;
  }

  /** Asks all shards that can know the answer. @throws BrokerError RMQ-1024 if the node has none. */
  async all<K extends ShardQuestion['kind']>(question: Extract<ShardQuestion, { kind: K }>): Promise<Heard<ShardAnswers[K]>> {
    const shards = isAboutLogs(question) ? this.#shards.withLogs : this.#shards.all;
    if (shards.length === 0) throw noShards();
    return await this.some(shards, () => question);
  }

  async some<K extends ShardQuestion['kind']>(
    shards: readonly ShardId[],
    questionFor: (shard: ShardId) => Extract<ShardQuestion, { kind: K }>,
  ): Promise<Heard<ShardAnswers[K]>> {
    const answers = await Promise.all(shards.map((shard) => this.#enquiries.ask<K>(shard, questionFor(shard))));
    const bodies: (readonly [ShardId, ShardAnswers[K]])[] = [];
    const silent: ShardId[] = [];
    for (const [at, answer] of answers.entries()) {
      if (answer === null) silent.push(shards[at]);
      else bodies.push([shards[at], answer.body]);
    }
    return { bodies, silent };
  }

  /** The broker engine of each. The answer is that of the name: the same build gives it. */
  async mqtt<N extends OperatorQuestionName>(name: N, ask: OperatorAsk<N>): Promise<Heard<OperatorAnswer<N>>> {
    const { bodies, silent } = await this.all<'mqtt'>({ kind: 'mqtt', name, ask });
    return { bodies: bodies.map(([shard, body]) => [shard, body as OperatorAnswer<N>]), silent };
  }

  /** Asks the broker engine of a shard of this node that serves. @throws BrokerError RMQ-1024 if none does, or it goes down meanwhile. */
  async mqttOfAny<N extends OperatorQuestionName>(name: N, ask: OperatorAsk<N>): Promise<OperatorAnswer<N>> {
    return (await this.any<'mqtt'>({ kind: 'mqtt', name, ask })) as OperatorAnswer<N>;
  }

  /** Asks the first shard that serves, preferably of this node. @throws BrokerError RMQ-1024. */
  async any<K extends ShardQuestion['kind']>(question: Extract<ShardQuestion, { kind: K }>): Promise<ShardAnswers[K]> {
    const { own, all } = this.#shards;
    if (own.length === 0) throw noShards();
    // A node without the role broker may have no front that serves.
    const shard = [...own, ...all].find((known) => this.#enquiries.isServing(known)) ?? own[0];
    const answer = await this.#enquiries.ask<K>(shard, question);
    if (answer === null) throw new BrokerError('RMQ-1024', `(${this.#shards.silenceText([shard])})`);
    return answer.body;
  }

  /** Asks the shards that have connections. */
  fronts<K extends ShardQuestion['kind']>(question: Extract<ShardQuestion, { kind: K }>): Promise<Heard<ShardAnswers[K]>> {
    const { all, plan } = this.#shards;
    if (all.length === 0) return Promise.reject(noShards());
    return this.some<K>(plan === null ? all : all.filter(isClusterFront), () => question);
  }

  /** @throws BrokerError RMQ-1024. */
  async mqttOf<N extends OperatorQuestionName>(shard: ShardId, name: N, ask: OperatorAsk<N>): Promise<OperatorAnswer<N>> {
    const answer = await this.#enquiries.ask<'mqtt'>(shard, { kind: 'mqtt', name, ask });
    if (answer === null) throw new BrokerError('RMQ-1024', `(${this.#shards.silenceText([shard])})`);
    return answer.body as OperatorAnswer<N>;
  }
}

function isAboutLogs(question: ShardQuestion): boolean {
  if (question.kind !== 'mqtt') return ABOUT_LOGS.has(question.kind);
  const { name, ask } = question;
  if (name === 'consumers') return typeof ask === 'object' && ask !== null && 'kind' in ask && ask.kind === 'consumer-group';
  return ABOUT_LOGS.has(name);
}

export function noShards(): BrokerError {
  return new BrokerError('RMQ-1024', '(this node has only the role meta; use a node with the role broker)');
}
