import type { Task } from '../../../base/task.js';
import { wait } from '../../../base/task.js';
import type { LockRequest } from '../groups/group-home.js';
import type { Membership, Subscription } from '../groups/members.js';
import { listingOf } from '../model/clients.js';
import { checkGroupName, findStreamName, RETRY_PREFIX, topicNameOf } from '../model/names.js';
import { ANY_QUEUE } from '../model/pops.js';
import { quoted, Refusal } from '../model/refusal.js';
import { mapEach, runRequest } from '../model/request-tasks.js';
import type { Session } from '../model/session.js';
import type { Content } from './command.js';
import { Fields } from './fields.js';
import { consumedBy } from './pulling.js';
import { jsonContent, messageQueueOf, type RemotingRequest } from './request.js';

/** Every Java client has this producer group, without a namespace. */
const INNER_PRODUCER = 'CLIENT_INNER_PRODUCER';
/** The words by their numbers, which the C++ client sends. */
const CONSUME_TYPES = ['CONSUME_ACTIVELY', 'CONSUME_PASSIVELY', 'CONSUME_POP'];
const MESSAGE_MODELS = ['BROADCASTING', 'CLUSTERING'];
const STARTS = ['LAST_OFFSET', 'LAST_OFFSET_AND_FROM_MIN_WHEN_BOOT_FIRST', 'MIN_OFFSET', 'MAX_OFFSET', 'FIRST_OFFSET', 'TIMESTAMP'].map(
  (start) => `CONSUME_FROM_${start}`,
);

/** One refused group does not keep the client's other groups out. The response has the first refusal. */
export function* onHeartbeat(request: RemotingRequest): Task<Content> {
  const { model } = request;
  const body = Fields.ofBody(request.command.body);
  const clientId = body.shortText('clientID');
  const producers = body.objects('producerDataSet').filter((producer) => producer.text('groupName') !== INNER_PRODUCER);
  const tasks = [
    ...body.objects('consumerDataSet').map((consumer) => joinGroup(request, clientId, consumer)),
    ...producers.map((producer) => listProducer(request, clientId, producer.text('groupName'))),
  ];
  yield* mapEach(model.host, tasks, (task) => task);
  return { fields: { IS_SUPPORT_HEART_BEAT_V2: false, IS_SUB_CHANGE: true } };
}

export function* onUnregister(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const [producers, consumers] = [fields.text('producerGroup', ''), fields.text('consumerGroup', '')];
  if (producers === INNER_PRODUCER && consumers === '') return {};
  const session = yield* request.logIn(consumers || producers);
  for (const client of [session.clients.get(fields.text('clientID')), session.clients.get('')]) {
    if (client === undefined) continue;
    model.clients.unlist(client, listingOf('group', session.tenant, session.plainName(producers)));
    yield* model.groups.leave(client, session.plainName(consumers));
  }
  return {};
}

export function* onGroupMembers(request: RemotingRequest): Task<Content> {
  const name = request.fields.text('consumerGroup');
  const session = yield* request.logIn(name);
  const consumerIdList = yield* request.model.groups.ask(session, session.group(name), 'clientIds', null);
  // With an empty list the client would give up its queues. After an error it keeps them.
  if (consumerIdList.length === 0) throw new Refusal('bad-request', `no consumer for this group, ${name}`);
  return jsonContent({ consumerIdList });
}

export function* onCheckSubscription(request: RemotingRequest): Task<Content> {
  const subscription = Fields.ofBody(request.command.body).object('subscriptionData');
  yield* request.logIn(subscription.text('topic', ''));
  request.model.codec.filterOf(subscription.text('expressionType', '') || 'TAG', subscription.text('subString', ''));
  return {};
}

export function* onLockQueues(request: RemotingRequest): Task<Content> {
  const { session, group, clientId, queues } = yield* lockRequestOf(request);
  const areLocked = yield* request.model.groups.ask(session, group, 'lock', { clientId, queues });
  const locked = queues.filter((_, at) => areLocked[at]);
  return jsonContent({ lockOKMQSet: locked.map(({ stream, partition }) => messageQueueOf(session, topicNameOf(stream), partition)) });
}

export function* onUnlockQueues(request: RemotingRequest): Task<Content> {
  const { session, group, clientId, queues } = yield* lockRequestOf(request);
  yield* request.model.groups.ask(session, group, 'unlock', { clientId, queues });
  return {};
}

/** For consumers that leave the rebalance to the broker. */
export function* onQueryAssignment(request: RemotingRequest): Task<Content> {
  const { groups } = request.model;
  const body = Fields.ofBody(request.command.body);
  const { session, group, topic } = yield* consumedBy(request, body);
  const isPop = (yield* groups.ask(session, group, 'open', null)).popTopics.includes(topic.name);
  let queues: number[] | null = isPop ? [ANY_QUEUE] : Array.from({ length: topic.readQueues }, (_, queue) => queue);
  if (!isPop && body.text('messageModel', '') !== 'BROADCASTING') {
    const clientIds = yield* groups.ask(session, group, 'clientIds', null);
    const index = clientIds.indexOf(body.text('clientId'));
    queues = index < 0 ? null : shareOf(queues, index, clientIds.length, body.text('strategyName', 'AVG'));
  }
  const mode = isPop ? 'POP' : 'PULL';
  return jsonContent({
    messageQueueAssignments: queues?.map((queue) => ({ messageQueue: messageQueueOf(session, topic.name, queue), mode })),
  });
}

/** It must agree with the members that compute their shares themselves. */
function shareOf(queues: readonly number[], index: number, members: number, strategy: string): number[] {
  if (strategy === 'AVG_BY_CIRCLE') return queues.filter((queue) => queue % members === index);
  if (strategy !== 'AVG') throw new Refusal('bad-request', `strategy ${quoted(strategy)} is not known; use AVG or AVG_BY_CIRCLE`);
  const firstOf = (member: number): number => member * Math.floor(queues.length / members) + Math.min(member, queues.length % members);
  return queues.slice(firstOf(index), firstOf(index + 1));
}

function* listProducer(request: RemotingRequest, clientId: string, name: string): Task<void> {
  const session = yield* request.logIn(name);
  request.model.clients.list(
    request.clientOf(session, clientId),
    listingOf('group', session.tenant, checkGroupName(session.plainName(name))),
  );
}

function* joinGroup(request: RemotingRequest, clientId: string, consumer: Fields): Task<void> {
  const { groups, topics } = request.model;
  const name = consumer.text('groupName');
  const session = yield* request.logIn(name);
  const client = request.clientOf(session, clientId);
  let group: string;
  let membership: Membership;
  try {
    group = session.group(name);
    membership = {
      consumeType: wordOf(CONSUME_TYPES, consumer.text('consumeType', '1')),
      isBroadcasting: wordOf(MESSAGE_MODELS, consumer.text('messageModel', '1')) === 'BROADCASTING',
      consumeFrom: wordOf(STARTS, consumer.text('consumeFromWhere', '0')),
      subscriptions: consumer.objects('subscriptionDataSet').map((subscription) => subscriptionOf(session, subscription)),
    };
  } catch (refusal) {
    // A member that has lost its rights would keep its share of the queues, and nobody would consume them.
    yield* groups.leave(client, session.plainName(name));
    throw refusal;
  }
  yield* groups.join(client, group, membership);
  // A consumer works without its retry topic, so a failure is left to the request that needs it.
  if (membership.subscriptions.some(({ topic }) => topic === RETRY_PREFIX + group))
    yield* wait<unknown>((resume) => runRequest(session.model.host, topics.ensure(session, RETRY_PREFIX + group, 1), resume));
}

function subscriptionOf(session: Session, fields: Fields): Subscription {
  const topic = session.plainName(fields.shortText('topic'));
  const stream = findStreamName(topic);
  if (stream !== null && !topic.startsWith(RETRY_PREFIX)) session.require('read-stream', stream);
  return {
    topic,
    type: fields.shortText('expressionType', '') || 'TAG',
    expression: fields.text('subString', ''),
    version: fields.integer('subVersion', 0),
  };
}

function wordOf(words: readonly string[], text: string): string {
  return words.find((word, at) => word === text.toUpperCase() || String(at) === text) ?? words[0];
}

/** Queues that do not exist are left out. */
function* lockRequestOf(request: RemotingRequest): Task<LockRequest & { readonly session: Session; readonly group: string }> {
  const body = Fields.ofBody(request.command.body);
  const session = yield* request.logIn(body.text('consumerGroup'));
  const group = session.group(body.text('consumerGroup'));
  const queues = body.objects('mqSet').flatMap((queue) => {
    const topic = request.model.topics.find(session, queue.text('topic'), 'read-stream');
    const id = queue.integer('queueId');
    return topic === null || id < 0 || id >= topic.stream.partitionCount ? [] : [topic.queue(id)];
  });
  return { session, group, clientId: body.shortText('clientId'), queues };
}
