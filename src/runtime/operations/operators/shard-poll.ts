import { BrokerError } from '../../../base/errors.js';
import { isClusterFront } from '../../../base/shard-numbers.js';
import type { ShardId } from '../../../broker/core/model.js';
import type { BrokerQueries } from '../../serving/shard/queries.js';
import type { ShardAnswers, ShardQuestion } from '../../serving/shard/questions.js';
import type { BrokerShards } from './broker-shards.js';
import type { Enquiries } from './enquiries.js';
import type { Silent } from './questions.js';

/** Answers of all shards that gave one. */
export interface Heard<T> extends Silent {
  readonly bodies: readonly (readonly [shard: ShardId, body: T])[];
}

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
    const shards = this.#shards.plan === null ? this.#shards.all : await this.#shardsInCluster(question);
    if (shards.length === 0) throw noShards();
    return await this.some(shards, () => question);
  }

  /** Only a cluster has shards of two kinds, so the main thread of a single node never loads the code of the queries. */
  async #shardsInCluster(question: ShardQuestion): Promise<readonly ShardId[]> {
    const on = (await import('../../serving/shard/queries.js')).findQuery(question)?.on;
    const { all, withLogs } = this.#shards;
    return on === 'lanes' ? withLogs : on === 'fronts' ? all.filter(isClusterFront) : all;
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
  async mqtt<N extends keyof BrokerQueries>(name: N, ask: BrokerQueries[N]['ask']): Promise<Heard<BrokerQueries[N]['result']>> {
    const { bodies, silent } = await this.all<'mqtt'>({ kind: 'mqtt', name, ask });
    return { bodies: bodies.map(([shard, body]) => [shard, body as BrokerQueries[N]['result']]), silent };
  }

  /** Asks the broker engine of a shard of this node that serves. @throws BrokerError RMQ-1024 if none does, or it goes down meanwhile. */
  async mqttOfAny<N extends keyof BrokerQueries>(name: N, ask: BrokerQueries[N]['ask']): Promise<BrokerQueries[N]['result']> {
    return (await this.any<'mqtt'>({ kind: 'mqtt', name, ask })) as BrokerQueries[N]['result'];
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

  /** @throws BrokerError RMQ-1024. */
  async mqttOf<N extends keyof BrokerQueries>(shard: ShardId, name: N, ask: BrokerQueries[N]['ask']): Promise<BrokerQueries[N]['result']> {
    const answer = await this.#enquiries.ask<'mqtt'>(shard, { kind: 'mqtt', name, ask });
    if (answer === null) throw new BrokerError('RMQ-1024', `(${this.#shards.silenceText([shard])})`);
    return answer.body as BrokerQueries[N]['result'];
  }
}

export function noShards(): BrokerError {
  return new BrokerError('RMQ-1024', '(this node has only the role meta; use a node with the role broker)');
}
