import { type Identity, isAllowedInAmqp, type Rights, type VhostPermission } from '../../../auth/ports.js';
import type { DeferredEntry } from '../../../broker/admission/ports.js';
import type { ActivityLog } from '../../../broker/topics/clients/ports.js';
import { Refusal, resourceText } from '../message/refusal.js';
import type { ConnectionLimits } from './limits.js';
import type { AccessParts } from './parts.js';
import type { Access, Right, Vhost, Vhosts } from './ports.js';

const RIGHTS: readonly Right[] = ['configure', 'write', 'read'];
const ACTIONS = {
  queue: { configure: 'configure-queue', write: 'write-queue', read: 'read-queue' },
  exchange: { configure: 'configure-exchange', write: 'write-exchange', read: 'read-exchange' },
} as const;
/** Allowed requests that one client remembers, so that a publisher's patterns are not matched for each message. */
const REMEMBERED_MAX = 256;

/** The connection behind an `Access`. An operator's client has none. */
export interface ClientConnection {
  readonly entry: DeferredEntry;
  readonly limits: ConnectionLimits;
}

export class ClientAccess implements Access {
  readonly user: string;
  readonly #parts: AccessParts;
  readonly #vhosts: Vhosts;
  readonly #connection: ClientConnection | null;
  #vhost: Vhost;
  #vhostRevision = 0;
  #identity: Identity;
  #rights: Rights;
  #permission: VhostPermission | null;
  #rightsVersion: number;
  #version = 1;
  #allowed: Set<string> | null = null;

  constructor(parts: AccessParts, vhosts: Vhosts, vhost: Vhost, identity: Identity, user: string, connection: ClientConnection | null) {
    this.user = user;
    this.#parts = parts;
    this.#vhosts = vhosts;
    this.#connection = connection;
    this.#vhost = vhost;
    this.#identity = identity;
    this.#rights = parts.rights.compile(identity);
    this.#permission = parts.rights.permissionOf(identity);
    this.#rightsVersion = parts.rights.version;
  }

  get vhost(): Vhost {
    const { revision } = this.#parts.catalogue;
    if (revision !== this.#vhostRevision) {
      this.#vhostRevision = revision;
      this.#vhost = this.#vhosts.findById(this.#vhost.id) ?? this.#vhost;
    }
    return this.#vhost;
  }

  get identity(): Identity {
    this.#refresh();
    return this.#identity;
  }

  get version(): number {
    this.#refresh();
    return this.#version;
  }

  get mayImpersonate(): boolean {
    const { tenant, user } = this.identity.account ?? this.identity;
    return this.#parts.catalogue.get('amqp-user', { tenant, name: user })?.tags.includes('impersonator') ?? this.#isOperator;
  }

  check(right: Right | 'any', kind: 'queue' | 'exchange', name: string, isTrial = false): Refusal | null {
    this.#refresh();
    if (isTrial) return this.#check(right, kind, name, true);
    if (this.#permission === null || this.#permission.isUnlimited) return this.#check(right, kind, name);
    const key = `${right} ${kind} ${name}`;
    return this.#allowed?.has(key) === true ? null : this.#remember(key, this.#check(right, kind, name));
  }

  checkTopic(right: 'write' | 'read', exchange: string, routingKey: string): Refusal | null {
    this.#refresh();
    const permission = this.#permission;
    if (permission === null || !permission.limitsTopics(right, exchange)) return null;
    const key = `${right} ${exchange.length} ${exchange}${routingKey}`;
    if (this.#allowed?.has(key) === true) return null;
    const vhost = this.#vhost.name;
    const username = this.#identity.account?.user || this.user;
    if (permission.allowsTopic(right, exchange, routingKey, { username, vhost })) return this.#remember(key, null);
    return this.#refuse(`${right} access to topic '${routingKey}' in ${resourceText('exchange', exchange, vhost)}`);
  }

  meter(messages: number, bytes: number): void {
    this.#connection?.entry.meter(messages, bytes);
  }

  meterOutput(messages: number, bytes: number): void {
    this.#connection?.entry.meterOutput(messages, bytes);
  }

  get activity(): ActivityLog | null {
    return this.#connection?.entry.activity ?? null;
  }

  get isStorageFull(): boolean {
    return this.#connection?.entry.isStorageFull ?? this.#parts.gate.isStorageFull(this.#vhost.tenant);
  }

  openChannel(): Refusal | null {
    return this.#connection?.limits.openChannel() ?? null;
  }

  closeChannel(): void {
    this.#connection?.limits.closeChannel();
  }

  get #isOperator(): boolean {
    return this.#identity.account === undefined;
  }

  #check(right: Right | 'any', kind: 'queue' | 'exchange', name: string, isTrial = false): Refusal | null {
    if (right === 'any' ? RIGHTS.some((one) => this.#allows(one, kind, name)) : this.#allows(right, kind, name)) return null;
    return this.#refuse(`${right === 'any' ? 'configure' : right} access to ${resourceText(kind, name, this.#vhost.name)}`, isTrial);
  }

  #allows(right: Right, kind: 'queue' | 'exchange', name: string): boolean {
    return isAllowedInAmqp(this.#rights, this.#permission, ACTIONS[kind][right], name);
  }

  #remember(key: string, refusal: Refusal | null): Refusal | null {
    if (refusal !== null) return refusal;
    if (this.#allowed === null || this.#allowed.size >= REMEMBERED_MAX) this.#allowed = new Set();
    this.#allowed.add(key);
    return null;
  }

  #refuse(what: string, isTrial = false): Refusal {
    const { tenant, clientId, user, address } = this.#identity;
    if (!isTrial) this.#parts.events.refused({ what: 'resource', why: what, tenant, clientId, user, address });
    return new Refusal('ACCESS_REFUSED', `${what} refused for user '${this.user}'`);
  }

  #refresh(): void {
    const { rights } = this.#parts;
    const identity = this.#connection?.entry.identity ?? this.#identity;
    if (rights.version === this.#rightsVersion && identity === this.#identity) return;
    this.#identity = identity;
    this.#rights = rights.compile(identity);
    this.#permission = rights.permissionOf(identity);
    this.#rightsVersion = rights.version;
    this.#allowed = null;
    this.#version += 1;
  }
}
