import type { Clock } from '../../../base/clock.js';
import { type IpNetwork, parseAddress } from '../../../base/ip-network.js';
import { tickOf } from '../../../broker/topics/flow/meter.js';
import { GAUGE, METER, NO_ROW, type NodeQuotas } from '../../../broker/topics/quotas/ports.js';
import type { AddressLimits } from '../../../transport/tls/handshake-queue.js';
import { isTrustedProxy } from '../../../transport/websocket/forwarded-for.js';

/**
 * Applies `limits.address` to TLS handshakes, so that an address cannot avoid its limits by never finishing them. A handshake that
 * succeeds is given back, because its connection counts when the client logs in.
 */
export class HandshakeLimits implements AddressLimits {
  /** Returns the limits that are in force. */
  readonly #quotas: () => NodeQuotas;
  readonly #clock: Clock;
  /** An HTTP proxy names its clients only after the handshake, so its own address is not limited. */
  readonly #proxies: readonly IpNetwork[];

  constructor(quotas: () => NodeQuotas, clock: Clock, proxies: readonly IpNetwork[]) {
    this.#proxies = proxies;
    this.#quotas = quotas;
    this.#clock = clock;
  }

  enter(address: string): number | string {
    const { rows, address: limits } = this.#quotas();
    if (limits === null || address === '' || isTrustedProxy(parseAddress(address), this.#proxies)) return NO_ROW;
    const tick = tickOf(this.#clock.nowMs());
    const row = rows.hold(`address ${address}`, limits.rates, tick);
    if (row === NO_ROW) return NO_ROW;
    const pending = rows.sum(row, GAUGE.handshakes);
    // One handshake is always allowed, so that the protocol can tell a client above the limit why it is refused.
    if (limits.connections > 0 && pending > 0 && pending + rows.sum(row, GAUGE.connections) >= limits.connections) {
      rows.release(row);
      return 'limits.address.connections';
    }
    if (rows.take(row, METER.handshakes, 1, tick) > 0) {
      rows.take(row, METER.handshakes, -1, tick);
      rows.release(row);
      return 'limits.address.connections_per_second';
    }
    rows.add(row, GAUGE.handshakes, 1);
    return row;
  }

  leave(row: number, hasSucceeded: boolean): void {
    if (row === NO_ROW) return;
    const { rows } = this.#quotas();
    if (hasSucceeded) rows.take(row, METER.handshakes, -1, tickOf(this.#clock.nowMs()));
    rows.add(row, GAUGE.handshakes, -1);
    rows.release(row);
  }
}
