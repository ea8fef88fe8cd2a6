import type { PartitionAddress } from '../../../broker/streams/partitions/ports.js';
import type { Offset } from '../../../journal/ports.js';
import type { GroupConfig } from '../groups/group-config.js';
import { GROUP_DEFAULTS } from '../groups/group-config.js';
import { RETRY_PREFIX, streamNameOf, topicNameOf } from '../model/names.js';
import { INVISIBLE_MS_MAX } from '../model/pops.js';
import { offsetAtTime, rangeOfQueue } from '../model/reads.js';
import { quoted, Refusal } from '../model/refusal.js';
import type { Session } from '../model/session.js';
import type { Task } from '../model/task.js';
import { mapEach, shareTurn, wait } from '../model/task.js';
import type { Topic } from '../model/topics.js';
import { groupMeterOf } from '../model/traffic.js';
import { DATA_VERSION } from './admin-topics.js';
import type { Content } from './command.js';
import { Fields } from './fields.js';
import { storeTimeOf } from './offsets.js';
import { jsonContent, offsetTableOf, type RemotingRequest } from './request.js';

const RETRY_DELAYS_MAX = 64;
const RETRIES_MAX = 2 ** 31 - 2;

export function* onPutGroup(request: RemotingRequest): Task<Content> {
  const body = Fields.ofBody(request.command.body);
  const { session, group } = yield* groupOf(request, body.text('groupName'), 'delete-group');
  yield* request.model.groups.ask(session, group, 'configure', {
    mayConsume: body.flag('consumeEnable', true),
    mayBroadcast: body.flag('consumeBroadcastEnable', true),
    isOrdered: body.flag('consumeMessageOrderly'),
    retriesMax: Math.max(0, Math.min(RETRIES_MAX, body.integer('retryMaxTimes', GROUP_DEFAULTS.retriesMax))),
    retryDelaysMs: retryDelaysOf(body.object('groupRetryPolicy')),
  });
  return {};
}

export function* onSetConsumeMode(request: RemotingRequest): Task<Content> {
  const body = Fields.ofBody(request.command.body);
  const { session, group } = yield* groupOf(request, body.text('consumerGroup'), 'delete-group');
  const topic = topicNameOf(streamNameOf(session.plainName(body.text('topic'))));
  if (topic.startsWith(RETRY_PREFIX)) throw new Refusal('forbidden', 'consumers always pull from a retry topic');
  yield* request.model.groups.ask(session, group, 'setMode', { topic, isPop: body.text('mode', '') === 'POP' });
  return {};
}

export function* onDeleteGroup(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const { session, group } = yield* groupOf(request, fields.text('groupName'), 'delete-group');
  const withOffsets = fields.flag('cleanOffset') || fields.flag('removeOffset');
  const queues = withOffsets ? (yield* topicsOf(session, group)).flatMap((topic) => topic.queues) : [];
  if (!(yield* model.groups.ask(session, group, 'delete', { withOffsets }))) throw usedByKafka(group);
  yield* synchronize(session, group, queues);
  return {};
}

export function* onGroupConfig(request: RemotingRequest): Task<Content> {
  const { session, group } = yield* groupOf(request, request.fields.text('group'));
  return jsonContent(describeConfig(session.clientName(group), yield* existingConfig(session, group)));
}

export function* onAllGroupConfigs(request: RemotingRequest): Task<Content> {
  const listed = yield* request.model.groups.list(yield* request.logIn(), null);
  const subscriptionGroupTable = Object.fromEntries(listed.map(({ group, config }) => [group, describeConfig(group, config)]));
  return jsonContent({ dataVersion: DATA_VERSION, forbiddenTable: {}, subscriptionGroupTable });
}

export function* onGroupsOfTopic(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const session = yield* request.logIn(fields.text('topic'));
  const topic = model.topics.find(session, fields.text('topic'), 'describe-stream');
  const listed = topic === null ? [] : yield* model.groups.list(session, topic);
  return jsonContent({ groupList: listed.map(({ group }) => session.clientName(group)) });
}

export function* onTopicsOfGroup(request: RemotingRequest): Task<Content> {
  const { session, group } = yield* groupOf(request, request.fields.text('group'));
  const topicList = (yield* topicsOf(session, group)).map(({ name }) => session.clientName(name));
  return jsonContent({ brokerAddr: request.model.parts.brokerAddress().authority, topicList });
}

export function* onConsumerProgress(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const { session, group } = yield* groupOf(request, fields.text('consumerGroup'));
  const named = new Set((fields.text('topicList', '') || fields.text('topic', '')).split(';', 1024).filter((name) => name !== ''));
  const topics =
    named.size === 0
      ? yield* topicsOf(session, group)
      : [...named].flatMap((name) => model.topics.find(session, name, 'describe-stream') ?? []);
  const entries: (readonly [PartitionAddress, unknown])[][] = [];
  for (const { queues } of topics) {
    yield* synchronize(session, group, queues);
    const offsets = yield* model.groups.ask(session, group, 'offsets', queues);
    const settled = yield* model.groups.ask(session, group, 'settledAhead', queues);
    entries.push(
      yield* mapEach(model.host, queues, function* (queue): Task<readonly [PartitionAddress, unknown]> {
        const offset = Math.max(0, offsets[queue.partition] ?? 0);
        const { end } = yield* rangeOfQueue(model, queue);
        // Tools subtract this from the end to get the lag, so it counts the acknowledged messages after an open one.
        const consumerOffset = offset + (settled[queue.partition] ?? 0);
        const lastTimestamp = yield* storeTimeOf(request, queue, consumerOffset - 1);
        return [queue, { brokerOffset: end, consumerOffset, lastTimestamp, pullOffset: consumerOffset }];
      }),
    );
  }
  const { minute } = yield* model.traffic.read(topics.map(({ stream }) => groupMeterOf('sent', stream, group)));
  return offsetTableOf(session, entries.flat(), { consumeTps: minute.messageRate });
}

/** Connected consumers hear of it with their next pull or pop. A time of -1 means the end. */
export function* onResetOffsets(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const { session, group } = yield* groupOf(request, fields.text('group'), 'use-group');
  const topic = model.topics.get(session, fields.text('topic'), 'read-stream');
  yield* existingConfig(session, group);
  const [queueId, timeMs] = [fields.integer('queueId', -1), fields.integer('timestamp')];
  const given = queueId < 0 ? -1 : fields.integer('offset', -1);
  const queues = queueId < 0 ? topic.queues : [topic.queue(queueId)];
  const offsets = yield* mapEach(model.host, queues, function* (queue): Task<readonly [PartitionAddress, Offset]> {
    if (given === -1) return [queue, yield* offsetAtTime(model, queue, timeMs < 0 ? Number.MAX_SAFE_INTEGER : timeMs)];
    const { start, end } = yield* rangeOfQueue(model, queue);
    if (given < start || given > end) throw new Refusal('bad-request', `offset ${given} is outside the queue's range ${start} to ${end}`);
    return [queue, given];
  });
  if (!(yield* model.groups.ask(session, group, 'reset', offsets))) throw usedByKafka(group);
  yield* synchronize(session, group, queues);
  return offsetTableOf(session, offsets);
}

export function* groupOf(
  request: RemotingRequest,
  name: string,
  action: Parameters<Session['group']>[1] = 'describe-group',
): Task<{ readonly session: Session; readonly group: string }> {
  const session = yield* request.logIn(name);
  return { session, group: session.group(name, action) };
}

function* existingConfig(session: Session, group: string): Task<GroupConfig> {
  const config = yield* session.model.groups.ask(session, group, 'find', null);
  if (config === 'absent') throw new Refusal('no-group', `group ${quoted(group)} does not exist`);
  return config;
}

/** The topics in which the group has offsets, as far as the user may see them. */
function* topicsOf(session: Session, group: string): Task<Topic[]> {
  const { groups, topics, parts } = session.model;
  return (yield* groups.ask(session, group, 'topicIds', null))
    .flatMap((topicId) => topics.ofStream(session.tenant, parts.streams.findById(session.tenant, topicId)?.name ?? '') ?? [])
    .filter(({ stream, retryGroup }) => retryGroup === group || session.may('describe-stream', stream.name));
}

function* synchronize({ model }: Session, group: string, queues: readonly PartitionAddress[]): Task<void> {
  yield* shareTurn(model.host);
  yield* mapEach(model.host, queues, (queue) => wait((resume) => model.parts.leases.synchronize(group, queue, resume)));
}

function usedByKafka(group: string): Refusal {
  return new Refusal('bad-request', `Kafka consumers are members of group ${quoted(group)}; stop them first`);
}

/** An exponential policy is stored as the list of its delays. */
function retryDelaysOf(policy: Fields): number[] | null {
  const within = (delayMs: number): number => Math.max(1, Math.min(INVISIBLE_MS_MAX, delayMs));
  if (policy.text('type', '') !== 'EXPONENTIAL') {
    const delays = policy.object('customizedRetryPolicy').integers('next');
    if (delays.length > RETRY_DELAYS_MAX) throw new Refusal('bad-parameter', `a retry policy has at most ${RETRY_DELAYS_MAX} delays`);
    return delays.length === 0 ? null : delays.map(within);
  }
  const fields = policy.object('exponentialRetryPolicy');
  const [firstMs, lastMs] = [within(fields.integer('initial', 5000)), within(fields.integer('max', 7_200_000))];
  const multiplier = Math.max(1, fields.integer('multiplier', 2));
  return [...new Set(Array.from({ length: RETRY_DELAYS_MAX }, (_, at) => Math.min(lastMs, firstMs * multiplier ** at)))];
}

function describeConfig(groupName: string, config: GroupConfig): unknown {
  const next = config.retryDelaysMs;
  return {
    attributes: {},
    brokerId: 0,
    consumeBroadcastEnable: config.mayBroadcast,
    consumeEnable: config.mayConsume,
    consumeFromMinEnable: true,
    consumeMessageOrderly: config.isOrdered,
    consumeTimeoutMinute: 15,
    groupName,
    groupRetryPolicy: { type: 'CUSTOMIZED', customizedRetryPolicy: next === null ? undefined : { next } },
    groupSysFlag: 0,
    notifyConsumerIdsChangedEnable: true,
    retryMaxTimes: config.retriesMax,
    retryQueueNums: 1,
    whichBrokerWhenConsumeSlowly: 1,
  };
}
