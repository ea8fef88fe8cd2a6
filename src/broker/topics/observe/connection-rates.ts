import { type ConnectionId, TRAFFIC, TRAFFIC_CELLS, type Transport } from '../../../transport/ports.js';

/** Messages and bytes each way: the first cells of TRAFFIC. */
const RATES = 4;
/** Those, and `dropped`. */
const SEEN = 5;
/** Connections that are looked at in one go. */
const BLOCK = 1024;
const PERIOD_MS_MIN = 2000;
const NO_SUM = -1;

/*
  What each connection sends and gets per second, as of the last look at the counters of the transport. Each tick looks at one block of connections at
  most: so it costs the same however many there are, and each is looked at every 2 seconds, or 10 where a shard has 100,000.
*/
export class ConnectionRates {
  /** Set once: hears of messages of QoS 0 that the transport did not send to a connection. */
  onPassedOver: (connection: ConnectionId, count: number) => void = () => {};
  readonly #transport: Pick<Transport, 'traffic'>;
  readonly #lookedAtMs: number[] = [];
  #seen: Float64Array = new Float64Array(0);
  #rates: Float32Array = new Float32Array(0);
  /** The sum of what counts for a connection whose rates are 0, as long as it has that; else NO_SUM. Most are idle, and this alone is looked at. */
  #idleSums: Float64Array = new Float64Array(0);
  /** Every connection has a number below. */
  #end = 0;
  #next = 0;

  constructor(transport: Pick<Transport, 'traffic'>) {
    this.#transport = transport;
  }

  /** A connection is open; its number may have been another's. */
  begin(connection: ConnectionId, monotonicMs: number): void {
    while (this.#lookedAtMs.length * BLOCK <= connection) this.#lookedAtMs.push(monotonicMs);
    if (connection * SEEN >= this.#seen.length) this.#grow(Math.max(connection + 1, (this.#seen.length / SEEN) * 2, 64));
    this.#end = Math.max(this.#end, connection + 1);
    this.#seen.fill(0, connection * SEEN, (connection + 1) * SEEN);
    this.#rates.fill(0, connection * RATES, (connection + 1) * RATES);
    this.#idleSums[connection] = 0;
  }

  /** Every 100 ms. */
  onTick(monotonicMs: number): void {
    if (this.#next * BLOCK >= this.#end) this.#next = 0;
    if (this.#end === 0 || monotonicMs - this.#lookedAtMs[this.#next] < PERIOD_MS_MIN) return;
    this.#lookAt(this.#next, monotonicMs);
    this.#next += 1;
  }

  /** @param cell of TRAFFIC: messages or bytes. */
  of(connection: ConnectionId, cell: number): number {
    return this.#rates[connection * RATES + cell] ?? 0;
  }

  /** Tells at once what a connection was passed over with, as far as it was not told. */
  settle(connection: ConnectionId): void {
    const at = connection * SEEN + TRAFFIC.dropped;
    const dropped = this.#transport.traffic[connection * TRAFFIC_CELLS + TRAFFIC.dropped];
    const count = dropped - this.#seen[at];
    this.#seen[at] = dropped;
    if (count > 0) this.onPassedOver(connection, count);
  }

  #lookAt(block: number, monotonicMs: number): void {
    const { traffic } = this.#transport;
    const seen = this.#seen;
    const rates = this.#rates;
    const idleSums = this.#idleSums;
    const perSecond = 1000 / Math.max(1, monotonicMs - this.#lookedAtMs[block]);
    this.#lookedAtMs[block] = monotonicMs;
    const end = Math.min(this.#end, (block + 1) * BLOCK);
    for (let connection = block * BLOCK; connection < end; connection += 1) {
      const from = connection * TRAFFIC_CELLS;
      const bytesIn = traffic[from + TRAFFIC.bytesIn];
      const bytesOut = traffic[from + TRAFFIC.bytesOut];
      const sum = bytesIn + bytesOut + traffic[from + TRAFFIC.dropped];
      if (sum === idleSums[connection]) continue;
      const at = connection * SEEN;
      const rate = connection * RATES;
      const messagesIn = traffic[from + TRAFFIC.messagesIn];
      const messagesOut = traffic[from + TRAFFIC.messagesOut];
      const isIdle = bytesIn === seen[at + TRAFFIC.bytesIn] && bytesOut === seen[at + TRAFFIC.bytesOut];
      rates[rate + TRAFFIC.messagesIn] = (messagesIn - seen[at + TRAFFIC.messagesIn]) * perSecond;
      rates[rate + TRAFFIC.messagesOut] = (messagesOut - seen[at + TRAFFIC.messagesOut]) * perSecond;
      rates[rate + TRAFFIC.bytesIn] = (bytesIn - seen[at + TRAFFIC.bytesIn]) * perSecond;
      rates[rate + TRAFFIC.bytesOut] = (bytesOut - seen[at + TRAFFIC.bytesOut]) * perSecond;
      seen[at + TRAFFIC.messagesIn] = messagesIn;
      seen[at + TRAFFIC.messagesOut] = messagesOut;
      seen[at + TRAFFIC.bytesIn] = bytesIn;
      seen[at + TRAFFIC.bytesOut] = bytesOut;
      idleSums[connection] = isIdle ? sum : NO_SUM;
      this.settle(connection);
    }
  }

  #grow(connections: number): void {
    const seen = new Float64Array(connections * SEEN);
    const rates = new Float32Array(connections * RATES);
    const idleSums = new Float64Array(connections);
    seen.set(this.#seen);
    rates.set(this.#rates);
    idleSums.set(this.#idleSums);
    this.#seen = seen;
    this.#rates = rates;
    this.#idleSums = idleSums;
  }
}
