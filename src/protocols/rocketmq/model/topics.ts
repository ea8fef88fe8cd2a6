import type { Task } from '../../../base/task.js';
import { wait } from '../../../base/task.js';
import { sessionKey } from '../../../base/tenant-names.js';
import type { PartitionAddress } from '../../../broker/streams/partitions/ports.js';
import type { ConfigChange, Streams, StreamTopic, TopicChange, TopicFault } from '../../../broker/topics/streams/ports.js';
import { ROCKETMQ_DROP } from '../../../telemetry/metrics/drops.js';
import { findStreamName, RETRY_PREFIX, streamNameOf, topicNameOf } from './names.js';
import { quoted, Refusal } from './refusal.js';
import type { Session } from './session.js';

/** The settings of a stream that only RocketMQ has. */
export const TOPIC_CONFIG = {
  messageType: 'rocketmq.message.type',
  isOrdered: 'rocketmq.order',
  permission: 'rocketmq.perm',
  readQueues: 'rocketmq.read.queues',
  writeQueues: 'rocketmq.write.queues',
} as const;

export const PERMISSION = { inherit: 1, write: 2, read: 4, both: 6 } as const;

/** A stream, as RocketMQ's clients see it. */
export class Topic {
  readonly tenant: string;
  readonly stream: StreamTopic;
  /** Its name within the tenant. */
  readonly name: string;
  /** Null: it takes messages of every type. */
  readonly messageType: string | null;
  /** Only tools read this. Every queue keeps its order, and stays in the routes when a node fails. */
  readonly isOrdered: boolean;
  readonly permission: number;
  /** A stream cannot lose partitions, so a topic that has shrunk only leaves some out of its routes. */
  readonly readQueues: number;
  readonly writeQueues: number;
  readonly #addresses: (PartitionAddress | undefined)[] = [];

  constructor(tenant: string, stream: StreamTopic) {
    const configOf = (name: string): string | undefined => stream.topicConfigs.find((config) => config.name === name)?.value;
    const { partitionCount } = stream;
    this.tenant = tenant;
    this.stream = stream;
    this.name = topicNameOf(stream.name);
    this.messageType = configOf(TOPIC_CONFIG.messageType) ?? null;
    this.isOrdered = configOf(TOPIC_CONFIG.isOrdered) === 'true';
    this.permission = Number(configOf(TOPIC_CONFIG.permission) ?? PERMISSION.both);
    this.readQueues = Math.min(partitionCount, Number(configOf(TOPIC_CONFIG.readQueues) ?? partitionCount));
    this.writeQueues = Math.min(partitionCount, Number(configOf(TOPIC_CONFIG.writeQueues) ?? partitionCount));
  }

  /** The consumer group whose retry topic it is. */
  get retryGroup(): string | null {
    return this.name.startsWith(RETRY_PREFIX) ? this.name.slice(RETRY_PREFIX.length) : null;
  }

  get queues(): PartitionAddress[] {
    return Array.from({ length: this.stream.partitionCount }, (_, queue) => this.queue(queue));
  }

  /** The number of queues from which the broker may choose one. @throws Refusal if there is none. */
  queuesFor(use: 'read' | 'write'): number {
    const count = use === 'read' ? this.readQueues : this.writeQueues;
    if (count === 0) throw new Refusal('forbidden', `topic ${quoted(this.name)} has no ${use} queues`);
    return count;
  }

  queue(partition: number): PartitionAddress {
    const { name: stream, topicId, partitionCount } = this.stream;
    if (partition >= 0 && partition < partitionCount) {
      const address = this.#addresses[partition] ?? { tenant: this.tenant, stream, topicId, partition };
      this.#addresses[partition] = address;
      return address;
    }
    throw new Refusal('bad-parameter', `topic ${quoted(this.name)} has no queue ${partition}; it has ${partitionCount} queues`);
  }
}

export function missingTopic(name: string): Refusal {
  return new Refusal('no-topic', `No topic route info in name server for the topic: ${name.slice(0, 255)}`);
}

type TopicAction = 'read-stream' | 'write-stream' | 'describe-stream';

/** Finds, creates and changes the topics of all tenants. */
export class Topics {
  readonly #streams: Streams;
  readonly #known = new WeakMap<StreamTopic, Topic>();
  /** The requests that wait for the creation of a stream, by tenant and name. */
  readonly #creating = new Map<string, ((fault: TopicFault | null) => void)[]>();

  constructor(streams: Streams) {
    this.#streams = streams;
  }

  /** The topics that the user may see. */
  *visibleTo(session: Session): Task<Topic[]> {
    const topics: Topic[] = [];
    for (const { name } of this.#streams.all(session.tenant)) {
      yield;
      const topic = this.ofStream(session.tenant, name);
      if (topic === null) continue;
      const { retryGroup } = topic;
      if (retryGroup === null ? session.may('describe-stream', name) : session.may('describe-group', retryGroup)) topics.push(topic);
    }
    return topics;
  }

  ofStream(tenant: string, name: string): Topic | null {
    const stream = this.#streams.find(tenant, name);
    if (stream === null || stream.isInternal) return null;
    const known = this.#known.get(stream);
    if (known !== undefined) return known;
    const topic = new Topic(tenant, stream);
    if (findStreamName(topic.name) !== name) return null;
    this.#known.set(stream, topic);
    return topic;
  }

  /** Checks the name and the right. The rights to a retry topic are those to its consumer group. @returns null if it does not exist. */
  find(session: Session, clientName: string, action: TopicAction): Topic | null {
    const name = session.plainName(clientName);
    const stream = streamNameOf(name);
    const topic = this.ofStream(session.tenant, stream);
    if (name.startsWith(RETRY_PREFIX))
      session.require(action === 'describe-stream' ? 'describe-group' : 'use-group', name.slice(RETRY_PREFIX.length));
    else if (!session.may(action, stream)) {
      const { activity } = session.connection;
      if (action === 'write-stream') session.model.host.counts[ROCKETMQ_DROP.publisherDenied] += 1;
      if (topic !== null && action === 'write-stream') activity?.refused(topic.stream, 1, session.model.host.clock.nowMs());
      session.require(action, stream);
    }
    const needed = action === 'read-stream' ? PERMISSION.read : action === 'write-stream' ? PERMISSION.write : 0;
    if (topic === null || (topic.permission & needed) === needed) return topic;
    throw new Refusal(
      'forbidden',
      `topic ${quoted(name)} is not ${action === 'read-stream' ? 'readable' : 'writable'}; its perm is ${topic.permission}`,
    );
  }

  get(session: Session, clientName: string, action: TopicAction): Topic {
    const topic = this.find(session, clientName, action);
    if (topic === null) throw missingTopic(clientName);
    return topic;
  }

  /** Creates a topic unless it exists. The caller has checked the rights. @param name within the tenant. */
  *ensure(session: Session, name: string, queues: number, configs: readonly ConfigChange[] = []): Task<Topic> {
    const { tenant } = session;
    const stream = streamNameOf(name);
    const known = this.ofStream(tenant, stream);
    if (known !== null) return known;
    const key = sessionKey(tenant, stream);
    const fault = yield* wait<TopicFault | null>((resume) => {
      if (this.#creating.get(key)?.push(resume) !== undefined) return;
      const waiting = [resume];
      this.#creating.set(key, waiting);
      this.#propose(session, { kind: 'create', name: stream, partitionCount: queues, configs }, (outcome) => {
        this.#creating.delete(key);
        for (const done of waiting) session.model.host.later(() => done(outcome));
      });
    });
    const topic = this.ofStream(tenant, stream);
    if (topic === null) throw refusalOf(name, fault ?? { kind: 'unavailable', message: 'it was deleted at once' });
    return topic;
  }

  *change(session: Session, change: TopicChange): Task<void> {
    const fault = yield* wait<TopicFault | null>((resume) => this.#propose(session, change, resume));
    if (fault !== null) throw refusalOf(topicNameOf(change.name), fault);
  }

  #propose({ identity: { tenant, user, address } }: Session, change: TopicChange, done: (fault: TopicFault | null) => void): void {
    this.#streams.change({ tenant, by: `rocketmq ${user || 'anonymous'} ${address}`, creator: user, changes: [change] }, ([fault]) =>
      done(fault),
    );
  }
}

const KINDS: Readonly<Record<TopicFault['kind'], Refusal['kind']>> = {
  exists: 'unavailable',
  missing: 'no-topic',
  limit: 'forbidden',
  invalid: 'bad-parameter',
  unavailable: 'unavailable',
};

function refusalOf(name: string, { kind, message }: TopicFault): Refusal {
  return new Refusal(KINDS[kind], `topic ${quoted(name)} could not be created or changed: ${message}`);
}
