import type { Origin } from '../../../auth/ports.js';
import { assert } from '../../../base/assert.js';
import type { ListenerDefinition } from '../../../settings/listeners.js';
import type { ConnectionId, PeerFacts } from '../../../transport/ports.js';

const NOBODY: ConnectionId = -1;

export type ListenerPlace = Pick<ListenerDefinition, 'kind' | 'host' | 'port'>;

const NOWHERE: ListenerPlace = { kind: 'tcp', host: '', port: 0 };

/** Says where a connection of one listener came from. Asked once for each CONNECT, while the connection is open. */
export type OriginSource = (connection: ConnectionId) => Origin;

/**
 * Which listener each connection of a shard came by, and with that who its peer is. A connection that opens costs one cell: addresses
 * and certificates are asked for when they are needed.
 */
export class Origins {
  /** Sources, by the listener's tag. */
  readonly #sources: (OriginSource | undefined)[] = [];
  readonly #lent = new Map<ConnectionId, Origin>();
  readonly #places: ListenerPlace[] = [];
  /** The listener's tag, by ConnectionId. */
  #tags: Uint16Array = new Uint16Array(1024);
  /** Whoever comes in is asked about several times in one turn. */
  #latest: ConnectionId = NOBODY;
  #latestOrigin: Origin | null = null;

  /** A listener is there. */
  listen(tag: number, source: OriginSource): void {
    this.#sources[tag] = source;
  }

  /** Notes where a listener is bound. */
  place(tag: number, place: ListenerPlace): void {
    this.#places[tag] = place;
  }

  placeOf(connection: ConnectionId): ListenerPlace {
    return this.#places[this.#tags[connection]] ?? NOWHERE;
  }

  /** A connection without a socket has the origin of the client that it stands for. */
  lend(connection: ConnectionId, origin: Origin): void {
    this.#lent.set(connection, origin);
  }

  note(connection: ConnectionId, tag: number): void {
    this.#lent.delete(connection);
    if (connection === this.#latest) this.#latest = NOBODY;
    if (connection >= this.#tags.length) this.#grow(connection + 1);
    this.#tags[connection] = tag;
  }

  of(connection: ConnectionId): Origin {
    const lent = this.#lent.get(connection);
    if (lent !== undefined) return lent;
    const source = this.#sources[this.#tags[connection]];
    assert(source !== undefined, 'a connection comes by a listener that is known');
    if (connection !== this.#latest || this.#latestOrigin === null) {
      this.#latestOrigin = source(connection);
      this.#latest = connection;
    }
    return this.#latestOrigin;
  }

  #grow(least: number): void {
    let size = this.#tags.length;
    while (size < least) size *= 2;
    const tags = new Uint16Array(size);
    tags.set(this.#tags);
    this.#tags = tags;
  }
}

/** The tenant is the one that the client certificate names, or else that of the listener. */
export function originOf({ name, secondPortOf, tenant, tenant_from, ignore_user_name }: ListenerDefinition, facts: PeerFacts): Origin {
  const { address, port, isEncrypted, certificate, pskIdentity, foreignOrigin, isRemoteBehindProxy } = facts;
  let origin: Origin = { listener: secondPortOf ?? name, address, port, isEncrypted, certificate, pskIdentity, tenant };
  if (foreignOrigin !== undefined) origin = { ...origin, foreignOrigin };
  if (isRemoteBehindProxy === true) origin = { ...origin, isRemoteBehindProxy };
  if (ignore_user_name) origin = { ...origin, ignoresUserName: true };
  if (tenant_from === 'none') return origin;
  if (tenant_from === 'client') return { ...origin, tenantFrom: 'client' };
  const named = certificate?.[tenant_from === 'o' ? 'organization' : 'unit'] ?? '';
  return named === '' ? origin : { ...origin, tenant: named, tenantFrom: 'certificate' };
}
