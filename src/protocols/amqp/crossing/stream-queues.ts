import { createHash } from 'node:crypto';
import type { Records } from '../../../broker/streams/records/ports.js';
import type { ConfigChange, TopicChange, TopicFault } from '../../../broker/topics/streams/ports.js';
import type { Access, Vhost } from '../access/ports.js';
import { Refusal, resourceText } from '../message/refusal.js';
import type { Done } from '../model/ports.js';
import type { QueueEntry, QueueSpec } from '../topology/ports.js';
import { type FieldTable, fieldOf, integerOf, textField, textOf } from '../wire/fields.js';
import { encodeText } from '../wire/text.js';
import type { CrossingParts } from './parts.js';

const UNIT_MS: Readonly<Record<string, number>> = {
  Y: 365 * 86_400_000,
  M: 30 * 86_400_000,
  D: 86_400_000,
  h: 3_600_000,
  m: 60_000,
  s: 1000,
};
const READABLE_LENGTH_MAX = 200;
const HASH_DIGITS = 16;
const STREAM_ARGUMENTS: FieldTable = [['x-queue-type', textField('stream')]];
const NO_SETTINGS: QueueEntry['settings'] = {
  deadLetterExchange: null,
  deadLetterRoutingKey: null,
  consumerTimeoutMs: null,
  hasSingleActiveConsumer: false,
  delayedRetry: null,
};

/** The stream of a queue has the queue's name, unless Kafka forbids that name. This function is part of the data format. */
export function streamNameOf(records: Pick<Records, 'isStreamName'>, queue: string): string {
  if (records.isStreamName(queue)) return queue;
  const hash = createHash('sha256').update(encodeText(queue)).digest('hex').slice(0, HASH_DIGITS);
  return `${queue.replace(/[^\w.-]/g, '-').slice(0, READABLE_LENGTH_MAX)}-${hash}`;
}

/** Parses an age such as `7D`. */
export function intervalMsOf(text: unknown): number | undefined {
  const match = typeof text === 'string' ? /^(\d{1,15})([YMDhms])$/.exec(text) : null;
  return match === null ? undefined : Number(match[1]) * UNIT_MS[match[2]];
}

export function refusalByRules(right: string, queue: string, { vhost, user }: Access): Refusal {
  const text = `${right} access to ${resourceText('queue', queue, vhost.name)} refused for user '${user}' by the access rules for streams`;
  return new Refusal('ACCESS_REFUSED', text);
}

/** The retention of a stream queue, as settings of its topic. The lesser of an argument and a policy applies, and the default is no limit. */
export function retentionOf(table: FieldTable, policy: Readonly<Record<string, unknown>> = {}): ConfigChange[] {
  const limit = (name: string, ...limits: unknown[]): ConfigChange => {
    const least = Math.min(...limits.filter((value) => typeof value === 'number'));
    return { name, operation: 'set', value: String(least <= Number.MAX_SAFE_INTEGER ? least : -1) };
  };
  return [
    limit('retention.ms', intervalMsOf(textOf(fieldOf(table, 'x-max-age'))), intervalMsOf(policy['max-age'])),
    limit('retention.bytes', integerOf(fieldOf(table, 'x-max-length-bytes')), policy['max-length-bytes']),
  ];
}

/** Finds, creates and deletes the streams behind stream queues. */
export class StreamQueues {
  readonly #parts: CrossingParts;

  constructor(parts: CrossingParts) {
    this.#parts = parts;
  }

  find(vhost: Vhost, name: string): QueueEntry | undefined {
    if (this.#parts.streams.find(vhost.tenant, name) === null) return undefined;
    return {
      name,
      isDurable: true,
      isExclusive: false,
      isAutoDelete: false,
      arguments: STREAM_ARGUMENTS,
      vhostId: vhost.id,
      type: 'stream',
      storage: `stream ${vhost.id} ${name}`,
      owner: null,
      settings: NO_SETTINGS,
      policy: null,
      operatorPolicy: null,
    };
  }

  /** A stream that exists keeps its settings, because it may be another protocol's. */
  create(access: Access, queue: QueueSpec, done: Done<null>): void {
    const { streams, records } = this.#parts;
    const name = streamNameOf(records, queue.name);
    const exists = streams.find(access.vhost.tenant, name) !== null;
    if (!records.grantsOf(access.identity).may(exists ? 'describe-stream' : 'create-stream', name))
      done(refusalByRules('configure', queue.name, access));
    else if (exists) done(null);
    else this.#change(access, queue, { kind: 'create', name, partitionCount: 1, configs: retentionOf(queue.arguments) }, 'exists', done);
  }

  delete(access: Access, queue: QueueEntry, done: Done<null>): void {
    const { streams, records } = this.#parts;
    const stream = streams.find(access.vhost.tenant, streamNameOf(records, queue.name));
    if (stream === null) done(null);
    else if (!records.grantsOf(access.identity).may('delete-stream', stream.name)) done(refusalByRules('configure', queue.name, access));
    else this.#change(access, queue, { kind: 'delete', name: stream.name, topicId: stream.topicId }, 'missing', done);
  }

  /** @param harmless the fault that means that another client was quicker. */
  #change({ vhost, identity }: Access, queue: QueueSpec, change: TopicChange, harmless: TopicFault['kind'], done: Done<null>): void {
    const by = `amqp ${vhost.tenant}@${identity.user} ${identity.address}`;
    this.#parts.streams.change({ tenant: vhost.tenant, by, creator: identity.user, changes: [change] }, ([fault]) => {
      if (fault === null || fault.kind === harmless) return done(null);
      const text = `cannot ${change.kind} the stream of ${resourceText('queue', queue.name, vhost.name)}: ${fault.message}`;
      done(new Refusal(fault.kind === 'unavailable' ? 'INTERNAL_ERROR' : 'PRECONDITION_FAILED', text));
    });
  }
}
