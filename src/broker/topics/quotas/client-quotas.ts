import { METER, METERS_COUNT, type SharedLimits } from './ports.js';

/*
  Quotas of users and client identifiers, as the catalogue has them. Each part is `=name`, `*` (each that has none of its own) or nothing. For each
  direction the first that there is counts, in this order, which is Kafka's:

    user      =ann   =ann   =ann   *      *    *    -      -
    client    =c     *      -      =c     *    -    =c     *
*/

export interface ClientQuota {
  readonly tenant: string;
  readonly user: string;
  readonly client: string;
  /** 0: no limit. */
  readonly bytesPerSecond: number;
  readonly bytesOutPerSecond: number;
}

/** Clients of the same name share the limits. */
export interface NamedLimits {
  readonly name: string;
  readonly limits: SharedLimits;
}

const EACH = '*';
const NONE: readonly NamedLimits[] = [];
/** What a counter of the node can hold. No client gets more anyway. */
const RATE_MAX: number = 2 ** 30;
const DIRECTIONS = [
  { field: 'bytesPerSecond', meter: METER.bytesIn },
  { field: 'bytesOutPerSecond', meter: METER.bytesOut },
] as const;

export class ClientQuotas {
  #quotas: ReadonlyMap<string, ClientQuota> = new Map();

  /** All that there are. */
  update(quotas: readonly ClientQuota[]): void {
    this.#quotas = new Map(quotas.map((quota) => [keyOf(quota.tenant, quota.user, quota.client), quota]));
  }

  /** What limits a client. An anonymous one has no user, and is not counted with others as if it were one. */
  of(tenant: string, user: string, clientId: string): readonly NamedLimits[] {
    if (this.#quotas.size === 0) return NONE;
    const users = user === '' ? [''] : [`=${user}`, EACH, ''];
    const clients = clientId === '' ? [''] : [`=${clientId}`, EACH, ''];
    const known = users.flatMap((ofUser) => clients.flatMap((ofClient) => this.#quotas.get(keyOf(tenant, ofUser, ofClient)) ?? []));
    return DIRECTIONS.flatMap(({ field, meter }) => {
      const quota = known.find((each) => each[field] > 0);
      if (quota === undefined || quota[field] > RATE_MAX) return [];
      const rates = new Array<number>(METERS_COUNT).fill(0);
      rates[meter] = quota[field];
      const name = `quota ${field} ${keyOf(tenant, quota.user === '' ? '' : user, quota.client === '' ? '' : clientId)}`;
      return [{ name, limits: { connections: 0, rates } }];
    });
  }
}

function keyOf(...parts: readonly string[]): string {
  return parts.join('\0');
}
