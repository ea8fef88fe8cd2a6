import { GAUGE, NO_ROW } from '../../../broker/topics/quotas/ports.js';
import { Refusal } from '../message/refusal.js';
import type { AccessParts } from './parts.js';
import type { Vhost } from './ports.js';

const NO_LIMIT = -1;
/** A row of AMQP counts channels where that of a tenant counts sessions. */
const CHANNELS = GAUGE.sessions;

/**
 * Counts one connection and its channels against the limits of its vhost and its user, over all shards of the node. Only a vhost or user
 * that has a limit takes a row of the quota table.
 */
export class ConnectionLimits {
  readonly #parts: AccessParts;
  readonly #vhost: Vhost;
  readonly #account: { readonly tenant: string; readonly name: string };
  readonly #user: string;
  #vhostRow = NO_ROW;
  #userRow = NO_ROW;
  #channels = 0;

  /** @param user the name for error texts. */
  constructor(parts: AccessParts, vhost: Vhost, account: { readonly tenant: string; readonly user: string }, user: string) {
    this.#parts = parts;
    this.#vhost = vhost;
    this.#account = { tenant: account.tenant, name: account.user };
    this.#user = user;
  }

  /** Counts the connection, unless it is one too many. Counting comes first, so that two shards cannot both take the last place. */
  enter(): Refusal | null {
    this.recount();
    const refusal = this.#excess();
    if (refusal !== null) this.leave();
    return refusal;
  }

  /** Begins or stops counting, as limits are set and cleared. A connection that is open is never refused. */
  recount(): void {
    const { catalogue } = this.#parts;
    const user = catalogue.get('amqp-user', this.#account);
    const isUserLimited = user !== null && (user.connectionsMax !== NO_LIMIT || user.channelsMax !== NO_LIMIT);
    const isVhostLimited = (catalogue.get('vhost', this.#vhost)?.connectionsMax ?? NO_LIMIT) !== NO_LIMIT;
    if (!isVhostLimited) this.#vhostRow = this.#release(this.#vhostRow, 0);
    else if (this.#vhostRow === NO_ROW) this.#vhostRow = this.#hold(`amqp vhost ${this.#vhost.id}`, 0);
    if (!isUserLimited) this.#userRow = this.#release(this.#userRow, this.#channels);
    else if (this.#userRow === NO_ROW) this.#userRow = this.#hold(`amqp user ${user.tenant}\0${user.name}`, this.#channels);
  }

  leave(): void {
    this.#vhostRow = this.#release(this.#vhostRow, 0);
    this.#userRow = this.#release(this.#userRow, this.#channels);
  }

  openChannel(): Refusal | null {
    this.#addChannels(1);
    if (this.#userRow === NO_ROW) return null;
    const limit = this.#parts.catalogue.get('amqp-user', this.#account)?.channelsMax ?? NO_LIMIT;
    if (limit === NO_LIMIT || this.#parts.rows.sum(this.#userRow, CHANNELS) <= limit) return null;
    this.#addChannels(-1);
    const text = `number of channels opened for user '${this.#user}' has reached the maximum allowed user limit of ${limit}`;
    return new Refusal('NOT_ALLOWED', text);
  }

  closeChannel(): void {
    if (this.#channels > 0) this.#addChannels(-1);
  }

  #excess(): Refusal | null {
    const { catalogue, rows } = this.#parts;
    const isOver = (row: number, limit: number): boolean =>
      row !== NO_ROW && limit !== NO_LIMIT && rows.sum(row, GAUGE.connections) > limit;
    const ofVhost = catalogue.get('vhost', this.#vhost)?.connectionsMax ?? NO_LIMIT;
    if (isOver(this.#vhostRow, ofVhost)) {
      const text = `access to vhost '${this.#vhost.name}' refused for user '${this.#user}': connection limit (${ofVhost}) is reached`;
      return new Refusal('NOT_ALLOWED', text);
    }
    const ofUser = catalogue.get('amqp-user', this.#account)?.connectionsMax ?? NO_LIMIT;
    if (!isOver(this.#userRow, ofUser)) return null;
    return new Refusal('NOT_ALLOWED', `connection refused for user '${this.#user}': user connection limit (${ofUser}) is reached`);
  }

  #addChannels(amount: number): void {
    this.#channels += amount;
    if (this.#userRow !== NO_ROW) this.#parts.rows.add(this.#userRow, CHANNELS, amount);
  }

  #hold(name: string, channels: number): number {
    const row = this.#parts.holdRow(name);
    if (row === NO_ROW) return row;
    this.#parts.rows.add(row, GAUGE.connections, 1);
    this.#parts.rows.add(row, CHANNELS, channels);
    return row;
  }

  #release(row: number, channels: number): number {
    if (row === NO_ROW) return row;
    const { rows } = this.#parts;
    rows.add(row, GAUGE.connections, -1);
    rows.add(row, CHANNELS, -channels);
    rows.release(row);
    return NO_ROW;
  }
}
