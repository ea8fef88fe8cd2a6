import type { Task } from '../../../base/task.js';
import type { ClientFacts, Subscription } from '../groups/members.js';
import type { RelayedCommand } from '../model/clients.js';
import { listingOf } from '../model/clients.js';
import { checkGroupName } from '../model/names.js';
import { lookUp } from '../model/reads.js';
import { quoted, Refusal } from '../model/refusal.js';
import type { Session } from '../model/session.js';
import { groupOf } from './admin-groups.js';
import type { Content } from './command.js';
import { NO_BODY } from './command.js';
import { encodeMessages } from './message-codec.js';
import { jsonContent, type RemotingRequest } from './request.js';

export function* onConsumerConnections(request: RemotingRequest): Task<Content> {
  const { session, group } = yield* groupOf(request, request.fields.text('consumerGroup'));
  const { members, subscriptions } = yield* request.model.groups.ask(session, group, 'describe', null);
  const [first] = members;
  if (first === undefined) throw new Refusal('offline', `the consumer group[${group}] not online`);
  return jsonContent({
    connectionSet: members.map(connectionOf),
    consumeFromWhere: first.consumeFrom,
    consumeType: first.consumeType,
    messageModel: first.isBroadcasting ? 'BROADCASTING' : 'CLUSTERING',
    subscriptionTable: Object.fromEntries(subscriptions.map((one) => [session.clientName(one.topic), describeSubscription(session, one)])),
  });
}

export function* onSubscriptionOfGroup(request: RemotingRequest): Task<Content> {
  const [name, topic] = [request.fields.text('group'), request.fields.text('topic')];
  const { session, group } = yield* groupOf(request, name);
  const { subscriptions } = yield* request.model.groups.ask(session, group, 'describe', null);
  const found = subscriptions.find((subscription) => subscription.topic === session.plainName(topic));
  return jsonContent({ group: name, subscriptionData: found && describeSubscription(session, found), topic });
}

export function* onProducerConnections(request: RemotingRequest): Task<Content> {
  const name = request.fields.text('producerGroup');
  const session = yield* request.logIn(name);
  const group = checkGroupName(session.plainName(name));
  session.require('describe-transaction', group);
  const producers = yield* request.model.clients.describe(listingOf('group', session.tenant, group));
  if (producers.length === 0) throw new Refusal('bad-request', `the producer group[${group}] not exist`);
  return jsonContent({ connectionSet: producers.filter(({ clientId }) => clientId !== '').map(connectionOf) });
}

export function* onAllProducers(request: RemotingRequest): Task<Content> {
  const { clients, host } = request.model;
  const session = yield* request.logIn();
  const groups = new Map<string, unknown[]>();
  for (const { group, clientId, address, language, version, silentMs } of yield* clients.producersOf(session.tenant)) {
    yield;
    if (!session.may('describe-transaction', group)) continue;
    const producers = groups.get(group) ?? [];
    const lastUpdateTimestamp = Math.round(host.clock.nowMs() - silentMs);
    producers.push({ clientId, language, lastUpdateTimestamp, remoteIP: `/${address}`, version: Math.max(0, version) });
    groups.set(group, producers);
  }
  return jsonContent({ data: Object.fromEntries(groups) });
}

/** The consumer itself answers, with its settings and on request its stacks, so seeing the group is not enough. */
export function* onConsumerStatus(request: RemotingRequest): Task<Content> {
  const { fields } = request;
  const { session, group } = yield* groupOf(request, fields.text('consumerGroup'), 'delete-group');
  return yield* relayToMember(request, session, group, { jstackEnable: fields.flag('jstackEnable') }, NO_BODY);
}

/** Makes one consumer consume one message now. */
export function* onConsumeDirectly(request: RemotingRequest): Task<Content> {
  const { fields, model, source } = request;
  const { session, group } = yield* groupOf(request, fields.text('consumerGroup'), 'delete-group');
  const msgId = fields.shortText('msgId');
  function* relay(): Task<Content> {
    const { topic, address, message } = yield* lookUp(session, Number.parseInt(msgId.slice(-16), 16));
    const body = encodeMessages(model, session.clientName(topic.name), [{ queue: address.partition, message }]);
    return yield* relayToMember(request, session, group, { msgId, brokerName: model.parts.settings().brokerName }, body);
  }
  return yield* source.socket.read(relay());
}

function* relayToMember(
  request: RemotingRequest,
  session: Session,
  group: string,
  more: RelayedCommand['fields'],
  body: Uint8Array,
): Task<Content> {
  const { groups, clients } = request.model;
  const clientId = request.fields.shortText('clientId');
  if (!(yield* groups.ask(session, group, 'clientIds', null)).includes(clientId))
    throw new Refusal('bad-request', `client ${quoted(clientId)} is not a member of group ${quoted(group)}`);
  const fields = { ...more, consumerGroup: session.clientName(group), clientId };
  return yield* clients.relay(session.tenant, clientId, { code: request.command.code, remark: '', fields, body });
}

function connectionOf({ clientId, address, language, version }: ClientFacts): unknown {
  return { clientAddr: address, clientId, language, version: Math.max(0, version) };
}

function describeSubscription(session: Session, { topic, type, expression, version }: Subscription): unknown {
  const tags = type === 'TAG' && expression !== '*' ? expression.split('||', 1024).map((tag) => tag.trim()) : [];
  const tagsSet = tags.filter((tag) => tag !== '');
  return {
    classFilterMode: false,
    codeSet: tagsSet.map(javaHashOf),
    expressionType: type,
    subString: expression,
    subVersion: version,
    tagsSet,
    topic: session.clientName(topic),
  };
}

function javaHashOf(text: string): number {
  let hash = 0;
  for (let at = 0; at < text.length; at += 1) hash = (Math.imul(hash, 31) + text.charCodeAt(at)) | 0;
  return hash;
}
