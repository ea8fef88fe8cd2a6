import { assert } from '../../base/assert.js';
import { PROTOCOL_NAMES } from '../../base/protocols.js';
import { DROP } from './drops.js';
import { HISTOGRAMS_CELLS, observe } from './histogram.js';
import { PROTOCOL_SLOTS } from './protocol-slots.js';
import { COUNT, COUNTS_COUNT, GAUGES_FIRST, keysOf, QOS_LEVELS } from './slots.js';

/** The counters and histograms of one shard, in memory that main has too. It outlives the shard. */
export class ShardMetrics {
  readonly memory: SharedArrayBuffer;
  /** By COUNT, DROP and the others: `counts[DROP.expired] += 1`. */
  readonly counts: Float64Array;
  readonly histograms: Float64Array;

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer((COUNTS_COUNT + HISTOGRAMS_CELLS) * 8)) {
    assert(memory.byteLength === (COUNTS_COUNT + HISTOGRAMS_CELLS) * 8, 'both threads run the same build');
    this.memory = memory;
    this.counts = new Float64Array(memory, 0, COUNTS_COUNT);
    this.histograms = new Float64Array(memory, COUNTS_COUNT * 8, HISTOGRAMS_CELLS);
  }

  observe(histogram: number, milliseconds: number): void {
    observe(this.histograms, histogram, milliseconds);
  }

  /**
   * To be called when the transport has done all that it was told: until then messages count as sent that it may pass over, and a counter that went
   * back would look like a restart to Prometheus. @param passedOver of QoS 0, by the transport.
   */
  settleSent(passedOver: number): void {
    const { counts } = this;
    counts[COUNT.messagesTaken] = counts[COUNT.messagesSent] - passedOver;
    for (let qos = 1; qos < QOS_LEVELS; qos += 1) counts[COUNT.messagesTaken + qos] = counts[COUNT.messagesSent + qos];
  }

  /**
   * The other protocols count their own bytes, and MQTT gets the rest of the transport's totals. The transport counts a part of a frame before
   * its protocol does, so the rest can shrink; the counter never does.
   */
  settleBytes(received: number, sent: number): void {
    this.#settleRest('bytesIn', received);
    this.#settleRest('bytesOut', sent);
  }

  #settleRest(counter: 'bytesIn' | 'bytesOut', total: number): void {
    const { counts } = this;
    let rest = total;
    for (const protocol of PROTOCOL_NAMES) if (protocol !== 'mqtt') rest -= counts[PROTOCOL_SLOTS[protocol][counter]];
    const slot = PROTOCOL_SLOTS.mqtt[counter];
    counts[slot] = Math.max(counts[slot], rest);
  }

  /** The shard is gone, and with it what the gauges told of. */
  clearGauges(): void {
    this.counts.fill(0, GAUGES_FIRST);
  }
}

/** For status pages: counters that stand alone, and drops. */
export function namedCounts({ counts }: ShardMetrics): Readonly<Record<string, number>> {
  const [qos0, qos1, qos2] = counts.subarray(COUNT.messagesReceived, COUNT.messagesReceived + QOS_LEVELS);
  const drops = keysOf(DROP).map((name) => [`dropped${name[0].toUpperCase()}${name.slice(1)}`, counts[DROP[name]]] as const);
  return {
    connectionsAccepted: counts[COUNT.connectionsAccepted],
    publishesIn: qos0 + qos1 + qos2,
    sessionsTakenOver: counts[COUNT.sessionsTakenOver],
    keepAliveExpired: counts[COUNT.keepAliveExpired],
    violations: counts[COUNT.violations],
    willsPublished: counts[COUNT.willsPublished],
    publishersPaused: counts[COUNT.publishersPaused],
    ...Object.fromEntries(drops),
  };
}
