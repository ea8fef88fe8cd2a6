import type { Identity } from '../../../auth/ports.js';
import { ANONYMOUS } from '../../../auth/ports.js';
import type { NamedAction } from '../../../base/access-actions.js';
import { assert } from '../../../base/assert.js';
import type { DeferredEntry } from '../../../broker/admission/ports.js';
import type { Connection, HostedClient } from '../../../broker/host/ports.js';
import type { StreamTopic } from '../../../broker/topics/streams/ports.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { ConnectionId, PeerAddress } from '../../../transport/ports.js';
import type { Client } from './clients.js';
import type { StoredMessage } from './message.js';
import { checkGroupName, withNamespace, withoutNamespace } from './names.js';
import { quoted, Refusal } from './refusal.js';
import type { RocketMqModel } from './shard-model.js';
import { groupMeterOf } from './traffic.js';

/** What a session needs of its socket. */
export interface SessionSocket {
  readonly model: RocketMqModel;
  readonly protocolVersion: string;
  readonly peer: PeerAddress;
  /** Further requests of the socket wait until every `hold` has had its `release`. */
  hold(): void;
  release(): void;
  /** A session has been admitted, which ends the limits before a login. */
  onLoggedIn(): void;
  /** Counts the bytes of messages that wait to be stored; negative when they are. */
  countUnstored(bytes: number): void;
  close(reason: string): void;
}

const VERBS: Partial<Record<NamedAction, string>> = {
  'read-stream': 'read topic',
  'write-stream': 'write to topic',
  'describe-stream': 'see topic',
  'create-stream': 'create topic',
  'alter-stream': 'add queues to topic',
  'configure-stream': 'configure topic',
  'delete-stream': 'delete topic',
  'use-group': 'consume in group',
  'describe-group': 'see group',
  'delete-group': 'configure or delete group',
  'use-transaction': 'send transactions in producer group',
  'describe-transaction': 'see producer group',
};

/** One user in one tenant on one socket. To the broker it is a connection, with its own rights and quotas. */
export class Session implements HostedClient {
  readonly socket: SessionSocket;
  readonly model: RocketMqModel;
  readonly connection: Connection;
  readonly entry: DeferredEntry;
  /** The client objects that use it, by their ids. */
  readonly clients: Map<string, Client> = new Map();
  /** The namespace that the client writes into its names; empty if it writes none. */
  namespace = '';
  isClosed = false;
  #isThrottled = false;

  constructor(socket: SessionSocket, id: ConnectionId, listenerTag: number) {
    const { connection, login } = socket.model.host.enter(id, listenerTag, this);
    this.socket = socket;
    this.model = socket.model;
    this.connection = connection;
    this.entry = login.deferEntry();
  }

  get protocolVersion(): string {
    return this.socket.protocolVersion;
  }

  get identity(): Identity {
    const { identity } = this.entry;
    assert(identity !== null, 'requests get a session only after its login');
    return identity;
  }

  get tenant(): string {
    return this.identity.tenant;
  }

  /** A name of the client, as it is called within the tenant. */
  plainName(name: string): string {
    return withoutNamespace(this.namespace, name);
  }

  /** A name within the tenant, as the client writes it. */
  clientName(name: string): string {
    return withNamespace(this.namespace, name);
  }

  may(action: NamedAction, name: string): boolean {
    return this.model.parts.grantsOf(this.identity).may(action, name);
  }

  /** @throws Refusal, which is audited, unless the user has the right. */
  require(action: NamedAction, name: string): void {
    if (this.may(action, name)) return;
    const { identity } = this;
    const what = action === 'write-stream' ? 'publish' : action === 'read-stream' ? 'subscribe' : 'resource';
    this.model.parts.grantsOf(identity).noteRefused(what, what === 'resource' ? `${action} ${name}` : name);
    const who = identity.user === ANONYMOUS ? 'an anonymous client' : `user ${quoted(identity.user)}`;
    throw new Refusal('forbidden', `${who} may not ${VERBS[action]} ${quoted(name)}; that needs the right ${action}`);
  }

  /** Checks the name of a consumer group, and the right to it. @returns its name within the tenant. */
  group(name: string, action: 'use-group' | 'describe-group' | 'delete-group' = 'use-group'): string {
    const group = checkGroupName(this.plainName(name));
    this.require(action, group);
    if (action === 'use-group') this.connection.activity?.usedGroup(group, this.identity.clientId, this.model.host.clock.nowMs());
    return group;
  }

  /** @param stream null for a reply, which is not stored. */
  countReceived(stream: StreamTopic | null, messages: number, bytes: number): void {
    const { host, traffic } = this.model;
    host.counts[COUNT.rocketmqMessagesReceived] += messages;
    if (messages > 0) traffic.received.add(messages, bytes);
    if (stream !== null) traffic.count(stream.topicId, messages, bytes);
    if (this.isClosed) return;
    if (stream !== null) this.connection.activity?.wrote(stream, messages, bytes, host.clock.nowMs());
    this.entry.meter(messages, bytes);
    this.onMeterChanged();
  }

  /** @param group the consumer group that has read, if any. */
  countSent(stream: StreamTopic, messages: readonly StoredMessage[], group: string | null = null): void {
    if (this.isClosed) return;
    const { host, traffic } = this.model;
    const bytes = messages.reduce((sum, { body }) => sum + body.length, 0);
    host.counts[COUNT.rocketmqMessagesSent] += messages.length;
    if (messages.length > 0) {
      traffic.sent.add(messages.length, bytes);
      if (group !== null) traffic.count(groupMeterOf('sent', stream, group), messages.length, bytes);
    } else if (group !== null) traffic.missed.add(0, 0);
    this.connection.activity?.read(stream, messages.length, bytes, host.clock.nowMs());
    if (messages.length > 0) this.entry.meterOutput(messages.length, bytes);
  }

  onMeterChanged(): void {
    if (this.connection.isHeldByMeter === this.#isThrottled) return;
    this.#isThrottled = !this.#isThrottled;
    if (this.#isThrottled) this.socket.hold();
    else this.socket.release();
  }

  /** Neither protocol can tell a client why its connection ends, so the log does. */
  end(reason = ''): void {
    this.socket.close(reason);
  }
}
