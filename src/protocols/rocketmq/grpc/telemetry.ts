import type { Task } from '../../../base/task.js';
import type { PreparedRecord } from '../../../broker/queues/held/ports.js';
import type { Position } from '../../../broker/streams/partitions/ports.js';
import type { Membership } from '../groups/members.js';
import type { Client, ClientLink, RelayedCommand } from '../model/clients.js';
import { listingOf } from '../model/clients.js';
import { RETRY_PREFIX, streamNameOf, topicNameOf } from '../model/names.js';
import { INVISIBLE_MS_MAX, POP_MESSAGES_MAX } from '../model/pops.js';
import { preparedMessageOf } from '../model/produce.js';
import { Refusal } from '../model/refusal.js';
import type { Session } from '../model/session.js';
import { LANGUAGES, ROCKETMQ_VERSION } from '../remoting/codes.js';
import { NO_BODY } from '../remoting/command.js';
import { decodeMessage, type GrpcCall, OK, timeOf } from './call.js';
import { filterTypeOf, POLLING_MS_MAX } from './consuming.js';
import {
  ClientRequest,
  type ClientSettings,
  type RetryPolicy,
  StatusResponse,
  type Subscribing,
  TelemetryCommand,
} from './generated/messaging.js';
import { toWireMessage } from './messages.js';

const PUSH_CONSUMER = 2;
const TOPICS_MAX = 4096;
/** A client that shuts down may still be finishing its last messages. */
const TERMINATION_MS = 5000;
const PRODUCER_RETRIES: RetryPolicy = { attemptsMax: 3, exponential: { initial: timeOf(10), max: timeOf(1000), multiplier: 2 } };
/** The languages whose names differ from those of remoting. Node's client calls itself HTTP in both. */
const LANGUAGE_NAMES: ReadonlyMap<string, string> = new Map([
  ['GOLANG', 'GO'],
  ['DOT_NET', 'DOTNET'],
]);

/** The broker reaches a gRPC client through its latest telemetry stream. */
class TelemetryLink implements ClientLink {
  call: GrpcCall;

  constructor(call: GrpcCall) {
    this.call = call;
  }

  /** Consumers own no queues, so there is nothing to rebalance. */
  onGroupChanged(): void {}

  checkTransaction(_client: Client, prepared: PreparedRecord, position: Position): boolean {
    const { call } = this;
    if (call.cancellation.isCancelled || call.stream.isCongested) return false;
    const { address } = prepared;
    const topic = { namespace: call.namespace, name: topicNameOf(address.stream) };
    const message = toWireMessage(call.model, topic, { address, message: preparedMessageOf(prepared, position), attempt: 1 });
    call.write(TelemetryCommand, { transactionCheck: { message, transactionId: String(position) } });
    return true;
  }

  ask(_command: RelayedCommand, done: (response: RelayedCommand) => void): void {
    const { remotingCode: code, message: remark } = new Refusal('unsupported', 'a gRPC client cannot be asked this');
    done({ code, remark, fields: {}, body: NO_BODY });
  }
}

/** A client sends its settings when it starts and from time to time. It does not start until the broker has completed them. */
export function* onTelemetry(call: GrpcCall, bytes: Buffer): Task<void> {
  const { clients, groups, parts } = call.model;
  const { settings } = decodeMessage(TelemetryCommand, bytes);
  if (settings === undefined) return;
  const { publishing, subscribing } = settings;
  const session = yield* call.logIn(subscribing?.group ?? publishing?.topics.at(0));
  if (Math.max(publishing?.topics.length ?? 0, subscribing?.entries.length ?? 0) > TOPICS_MAX)
    throw new Refusal('bad-request', `a client has at most ${TOPICS_MAX} topics`);
  const client = register(call, session);
  const { messageBytesMax, delayLevelsMs } = parts.settings();
  let completed: ClientSettings;
  if (subscribing !== undefined) {
    const group = session.group(subscribing.group?.name ?? '');
    const config = yield* groups.join(client, group, membershipOf(session, settings, subscribing));
    const delays = (config.retryDelaysMs ?? delayLevelsMs).map((delayMs) => timeOf(Math.min(INVISIBLE_MS_MAX, delayMs)));
    completed = {
      retryPolicy: { attemptsMax: config.retriesMax + 1, listed: { delays } },
      subscribing: { ...subscribing, isFifo: config.isOrdered, batchSize: POP_MESSAGES_MAX, pollingTime: timeOf(POLLING_MS_MAX) },
    };
  } else if (publishing !== undefined) {
    for (const { name } of publishing.topics) clients.list(client, listingOf('topic', session.tenant, streamNameOf(name)));
    completed = { retryPolicy: PRODUCER_RETRIES, publishing: { ...publishing, bodyBytesMax: messageBytesMax, validatesMessageType: true } };
  } else throw new Refusal('unknown-client', 'the settings are neither those of a producer nor of a consumer');
  call.write(TelemetryCommand, { status: OK, settings: { ...settings, ...completed, metric: NO_BODY } });
}

export function* onHeartbeat(call: GrpcCall, bytes: Buffer): Task<void> {
  const session = yield* call.logIn(decodeMessage(ClientRequest, bytes).group);
  const client = session.clients.get(call.clientId);
  if (client === undefined) throw new Refusal('unknown-client', 'the client has not sent its settings on this connection');
  call.model.clients.touch(session, client.link, client.facts);
  call.write(StatusResponse, { status: OK });
}

export function* onClientTermination(call: GrpcCall, bytes: Buffer): Task<void> {
  const session = yield* call.logIn(decodeMessage(ClientRequest, bytes).group);
  const client = session.clients.get(call.clientId);
  if (client !== undefined) {
    call.model.clients.remove(client);
    call.renewals.endWithin(TERMINATION_MS, call.clientId);
  }
  call.write(StatusResponse, { status: OK });
}

function register(call: GrpcCall, session: Session): Client {
  const said = call.header('x-mq-language');
  const language = LANGUAGE_NAMES.get(said) ?? (LANGUAGES.includes(said) ? said : 'OTHER');
  const client = call.model.clients.touch(session, new TelemetryLink(call), {
    clientId: call.clientId,
    language,
    version: ROCKETMQ_VERSION.number,
  });
  if (client.link instanceof TelemetryLink) client.link.call = call;
  return client;
}

function membershipOf(session: Session, { clientType }: ClientSettings, { entries }: Subscribing): Membership {
  const version = session.model.host.clock.nowMs();
  const subscriptions = entries.map(({ topic, filter }) => {
    const name = topic?.name ?? '';
    if (!name.startsWith(RETRY_PREFIX)) session.require('read-stream', streamNameOf(name));
    return { topic: name, type: filterTypeOf(filter), expression: filter?.expression ?? '', version };
  });
  const consumeType = clientType === PUSH_CONSUMER ? 'CONSUME_PASSIVELY' : 'CONSUME_ACTIVELY';
  return { consumeType, isBroadcasting: false, consumeFrom: 'CONSUME_FROM_LAST_OFFSET', subscriptions };
}
