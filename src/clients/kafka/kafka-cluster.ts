import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { authorityOf } from '../../base/authority.js';
import { FIND_COORDINATOR } from '../../protocols/kafka/messages/groups.js';
import { METADATA } from '../../protocols/kafka/messages/topics.js';
import type { Message } from '../../protocols/kafka/wire/fields.js';
import { ConnectionLost, KafkaCalls } from './kafka-calls.js';
import { KafkaError, OTHER_ERROR } from './kafka-error.js';
import { logIn, type SaslLogin } from './sasl.js';

/** Brokers before Kafka 2.8 have no topic ids. */
export const NO_TOPIC_ID: string = '0'.repeat(32);
const BROKERS_MAX = 1000;
/** Of all brokers together, since their answers are in memory at the same time. */
const ROUND_BYTES_MAX = 128 * 2 ** 20;
/** The last version that asks for a single group. */
const FIND_COORDINATOR_VERSION = 3;

export interface BrokerAddress {
  readonly host: string;
  readonly port: number;
}

export interface ClusterAccess {
  readonly bootstrap: readonly BrokerAddress[];
  readonly login: SaslLogin | null;
  /** Opens every connection, also those to advertised brokers. */
  dial(address: BrokerAddress): Promise<Socket>;
}

/** Its partitions are sorted by their index. */
export type TopicLayout = Message<typeof METADATA.definition.response>['topics'][number];

/** Connections to the brokers of one cluster, opened when they are needed. Each carries one call at a time. */
export class KafkaCluster {
  readonly #access: ClusterAccess;
  /** By node id. Two nodes never share one, even if they advertise the same address. */
  readonly #connections = new Map<number | 'bootstrap', KafkaCalls>();
  readonly #closing = new AbortController();
  #brokers = new Map<number, BrokerAddress>();
  #roundBytes = 0;

  constructor(access: ClusterAccess) {
    this.#access = access;
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** The caller is done with the earlier answers. */
  beginRound(): void {
    this.#roundBytes = 0;
  }

  /** Asks for topics and their leaders. @param mayCreate lets a broker create missing topics, if it is set up to do so. */
  async describe(names: readonly string[], mayCreate: boolean): Promise<TopicLayout[]> {
    this.beginRound();
    const { brokers, topics } = await this.#askAny((calls) =>
      calls.call(METADATA, {
        topics: names.map((name) => ({ name, topicId: NO_TOPIC_ID })),
        allowAutoTopicCreation: mayCreate,
        includeClusterAuthorizedOperations: false,
        includeTopicAuthorizedOperations: true,
      }),
    );
    if (brokers.length > BROKERS_MAX) throw new Error(`the cluster has more than ${BROKERS_MAX} brokers`);
    this.#brokers = new Map(brokers.map((broker) => [broker.nodeId, broker]));
    for (const [node, calls] of this.#connections) if (!calls.isOpen) this.#connections.delete(node);
    const byName = new Map(topics.map((topic) => [topic.name, topic]));
    return names.map((name) => {
      const topic = byName.get(name);
      if (topic === undefined) throw new Error(`the broker's answer lacks the topic ${name}`);
      const partitions = topic.partitions.toSorted((one, other) => one.partitionIndex - other.partitionIndex);
      const isWhole = partitions.length > 0 && partitions.every(({ partitionIndex }, place) => partitionIndex === place);
      return { ...topic, partitions, errorCode: topic.errorCode || (isWhole ? 0 : OTHER_ERROR.leaderNotAvailable) };
    });
  }

  /** The connection to a broker that the last `describe` named. */
  async broker(nodeId: number): Promise<KafkaCalls> {
    const known = this.#connections.get(nodeId);
    if (known?.isOpen) return known;
    const address = this.#brokers.get(nodeId);
    if (address === undefined) throw new KafkaError(OTHER_ERROR.leaderNotAvailable, 'a partition has no leader');
    return await this.#connect(nodeId, address);
  }

  async coordinatorOf(group: string): Promise<KafkaCalls> {
    const found = await this.#askAny((calls) =>
      calls.call(FIND_COORDINATOR, { key: group, coordinatorKeys: [] }, FIND_COORDINATOR_VERSION),
    );
    if (found.errorCode !== 0) throw new KafkaError(found.errorCode, `the group ${group}`);
    this.#brokers.set(found.nodeId, found);
    return await this.broker(found.nodeId);
  }

  /** Waits before a retry. It rejects as soon as the cluster is closed. */
  async pause(delayMs: number): Promise<void> {
    await sleep(delayMs, undefined, { signal: this.#closing.signal });
  }

  close(): void {
    this.#closing.abort(new ConnectionLost('refused', 'the client was closed'));
    for (const calls of this.#connections.values()) calls.abort();
  }

  async #askAny<T>(ask: (calls: KafkaCalls) => Promise<T>): Promise<T> {
    const known = this.#connections.get('bootstrap');
    const addresses = [...this.#access.bootstrap, ...this.#brokers.values()];
    let firstFailure: unknown;
    for (const way of known?.isOpen ? [known, ...addresses] : addresses) {
      try {
        return await ask(way instanceof KafkaCalls ? way : await this.#connect('bootstrap', way));
      } catch (error) {
        if (error instanceof KafkaError) throw error; // The other brokers would refuse the login too.
        firstFailure ??= error;
      }
    }
    throw firstFailure;
  }

  async #connect(node: number | 'bootstrap', address: BrokerAddress): Promise<KafkaCalls> {
    const { signal } = this.#closing;
    signal.throwIfAborted();
    this.#connections.get(node)?.abort();
    const socket = await this.#access.dial(address);
    socket.on('data', ({ length }) => {
      this.#roundBytes += length;
      if (this.#roundBytes > ROUND_BYTES_MAX) socket.destroy(new Error('and the other brokers sent more than 128 MiB at once'));
    });
    const calls = new KafkaCalls(socket, authorityOf(address.host, address.port));
    this.#connections.set(node, calls);
    try {
      signal.throwIfAborted();
      await calls.negotiate();
      if (this.#access.login !== null) await logIn(calls, this.#access.login);
      return calls;
    } catch (error) {
      calls.abort();
      throw error;
    }
  }
}
