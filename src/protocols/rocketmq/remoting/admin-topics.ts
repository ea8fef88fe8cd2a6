import type { PartitionAddress } from '../../../broker/streams/partitions/ports.js';
import type { ConfigChange } from '../../../broker/topics/streams/ports.js';
import { streamNameOf } from '../model/names.js';
import { rangeOfQueue } from '../model/reads.js';
import { quoted, Refusal } from '../model/refusal.js';
import type { Session } from '../model/session.js';
import type { Task } from '../model/task.js';
import { mapEach } from '../model/task.js';
import { PERMISSION, TOPIC_CONFIG, type Topic } from '../model/topics.js';
import { REQUEST } from './codes.js';
import type { Content } from './command.js';
import { storeTimeOf } from './offsets.js';
import { jsonContent, offsetTableOf, type RemotingRequest } from './request.js';
import { isReservedTopic } from './sending.js';

const QUEUES_MAX = 10_000;
const MESSAGE_TYPES = ['NORMAL', 'FIFO', 'DELAY', 'TRANSACTION'];
const HOUR_MS = 3_600_000;
/** These choose the layout of RocketMQ's index files. Every queue here takes single messages and batches. */
const QUEUE_TYPES = ['SimpleCQ', 'BatchCQ'];
const ANY_TYPES = ['MIXED', 'UNSPECIFIED'];
/** Clients compare versions only between the pages of a list, and the broker sends each list whole. */
export const DATA_VERSION = { counter: 0, stateVersion: 0, timestamp: 0 } as const;

export function* onPutTopic(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const session = yield* request.logIn(fields.text('topic'));
  const name = session.plainName(fields.text('topic'));
  const stream = streamNameOf(name);
  if (isReservedTopic(session, name)) throw new Refusal('bad-topic', `topic ${quoted(name)} is reserved`);
  const [reads, writes, permission] = [fields.integer('readQueueNums'), fields.integer('writeQueueNums'), fields.integer('perm')];
  if (Math.min(reads, writes) < 0 || Math.max(reads, writes) > QUEUES_MAX)
    throw new Refusal('bad-parameter', `a topic has from 0 to ${QUEUES_MAX} read and write queues`);
  const known = model.topics.ofStream(session.tenant, stream)?.stream;
  const partitionCount = Math.max(reads, writes, known?.partitionCount ?? 1);
  const wanted: (readonly [name: string, value: string | undefined])[] = [
    [TOPIC_CONFIG.permission, permission === PERMISSION.both ? undefined : String(permission)],
    [TOPIC_CONFIG.readQueues, reads === partitionCount ? undefined : String(reads)],
    [TOPIC_CONFIG.writeQueues, writes === partitionCount ? undefined : String(writes)],
    [TOPIC_CONFIG.isOrdered, fields.flag('order') ? 'true' : undefined],
    ...fields.shortText('attributes', '').split(',').flatMap(configOfAttribute),
  ];
  const configs = wanted
    .filter(([setting, value]) => value !== known?.topicConfigs.find((config) => config.name === setting)?.value)
    .map(([setting, value]): ConfigChange => ({ name: setting, operation: value === undefined ? 'delete' : 'set', value: value ?? '' }));
  if (known === undefined) {
    session.require('create-stream', stream);
    yield* model.topics.ensure(session, name, partitionCount, configs);
    return {};
  }
  const existing = { name: stream, topicId: known.topicId };
  const grows = partitionCount > known.partitionCount;
  if (grows) session.require('alter-stream', stream);
  if (configs.length > 0) session.require('configure-stream', stream);
  session.require('describe-stream', stream);
  if (grows) yield* model.topics.change(session, { ...existing, kind: 'grow', partitionCount });
  if (configs.length > 0) yield* model.topics.change(session, { ...existing, kind: 'configure', configs, replacesAll: false });
  return {};
}

/** mqadmin asks the broker first, and then the name server. The second request finds nothing left to do. */
export function* onDeleteTopic(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const session = yield* request.logIn(fields.text('topic'));
  const stream = streamNameOf(session.plainName(fields.text('topic')));
  session.require('delete-stream', stream);
  session.require('describe-stream', stream);
  const topic = model.topics.ofStream(session.tenant, stream);
  // In RocketMQ, deleting the route alone loses no message, and the route comes back with the broker's next registration.
  if (topic !== null && request.command.code === REQUEST.deleteTopic)
    yield* model.topics.change(session, { kind: 'delete', name: stream, topicId: topic.stream.topicId });
  return {};
}

export function* onTopicConfig(request: RemotingRequest): Task<Content> {
  const name = request.fields.text('topic');
  const session = yield* request.logIn(name);
  return jsonContent(configOf(session, request.model.topics.get(session, name, 'describe-stream')));
}

export function* onAllTopicConfigs(request: RemotingRequest): Task<Content> {
  const session = yield* request.logIn();
  const topics = yield* request.model.topics.visibleTo(session);
  return jsonContent({
    dataVersion: DATA_VERSION,
    topicConfigTable: Object.fromEntries(topics.map((topic) => [topic.name, configOf(session, topic)])),
  });
}

export function* onTopicStatus(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const session = yield* request.logIn(fields.text('topic'));
  const { queues, stream } = model.topics.get(session, fields.text('topic'), 'describe-stream');
  const entries = yield* mapEach(model.host, queues, function* (queue): Task<readonly [PartitionAddress, unknown]> {
    const { start, end } = yield* rangeOfQueue(model, queue);
    return [queue, { lastUpdateTimestamp: yield* storeTimeOf(request, queue, end - 1), maxOffset: end, minOffset: start }];
  });
  const { minute } = yield* model.traffic.read([stream.topicId]);
  return offsetTableOf(session, entries, { topicPutTps: minute.messageRate });
}

/** @param attribute `+name=value` sets one, and `-name` removes it. */
function configOfAttribute(attribute: string): (readonly [string, string | undefined])[] {
  const [name, value = ''] = attribute.trim().split('=');
  if (name === '') return [];
  if (name === '-message.type' || (name === '+message.type' && ANY_TYPES.includes(value))) return [[TOPIC_CONFIG.messageType, undefined]];
  if (name === '+message.type' && MESSAGE_TYPES.includes(value)) return [[TOPIC_CONFIG.messageType, value]];
  if (name === '+cleanup.policy' && value === 'DELETE') return [['cleanup.policy', 'delete']];
  if (name === '+cleanup.policy' && value === 'COMPACTION') return [['cleanup.policy', 'compact']];
  if (name === '-queue.type' || (name === '+queue.type' && QUEUE_TYPES.includes(value))) return [];
  if (name === '-reserve.time' || (name === '+reserve.time' && (value === '-1' || value === '0'))) return [['retention.ms', undefined]];
  if (name === '+reserve.time' && /^[1-9]\d{0,8}$/.test(value)) return [['retention.ms', String(Number(value) * HOUR_MS)]];
  const supported = [
    `+message.type=${[...MESSAGE_TYPES, 'MIXED'].join('|')}`,
    '+cleanup.policy=DELETE|COMPACTION',
    `+queue.type=${QUEUE_TYPES.join('|')}`,
    '+reserve.time=HOURS',
  ].join(', ');
  throw new Refusal('bad-parameter', `the attribute ${quoted(attribute)} is not supported; there are ${supported}`);
}

function configOf(session: Session, { name, stream, messageType, isOrdered, permission, readQueues, writeQueues }: Topic): unknown {
  const hours = Number(stream.topicConfigs.find((config) => config.name === 'retention.ms')?.value) / HOUR_MS;
  return {
    attributes: {
      'message.type': messageType ?? undefined,
      'reserve.time': Number.isInteger(hours) && hours > 0 ? String(hours) : undefined,
    },
    order: isOrdered,
    perm: permission,
    readQueueNums: readQueues,
    topicFilterType: 'SINGLE_TAG',
    topicName: session.clientName(name),
    topicSysFlag: 0,
    writeQueueNums: writeQueues,
  };
}
