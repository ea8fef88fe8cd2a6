import type { StreamDefinition } from '../../../broker/topics/streams/definition.js';
import { PARTITIONS_MAX } from '../../../metadata/catalogue/limits.js';
import type { StreamLimits } from '../../../settings/journal-schema.js';
import type { ThreadCatalogue } from './thread-catalogue.js';

export interface Totals {
  readonly partitions: number;
  readonly streamsByTenant: ReadonlyMap<string, number>;
}

/** Counted once for each list of streams. */
const knownTotals = new WeakMap<readonly StreamDefinition[], Totals>();

/**
 * Counts the streams and partitions that a series of changes adds, against the limits of the node and the quotas of tenants. What exists
 * already is never refused: a node above a limit starts and serves, but does not grow.
 */
export class StreamAllowance {
  readonly #catalogue: Pick<ThreadCatalogue, 'reader' | 'streams'>;
  readonly #streams: readonly StreamDefinition[];
  readonly #limits: StreamLimits;
  readonly #addedStreams = new Map<string, number>();
  #addedStreamsOfNode = 0;
  #addedPartitions = 0;

  constructor(catalogue: Pick<ThreadCatalogue, 'reader' | 'streams'>, limits: StreamLimits) {
    this.#catalogue = catalogue;
    this.#streams = catalogue.streams;
    this.#limits = limits;
  }

  /**
   * Counts the growth of a stream if it is within the limits.
   * @param before its partitions now; 0 for a new stream. @returns a sentence that names the exceeded limit, or null.
   */
  take(tenant: string, before: number, after: number): string | null {
    if (after <= before) return null;
    if (after > PARTITIONS_MAX) return `a topic can have at most ${PARTITIONS_MAX} partitions`;
    const { streams_max: streamsMax, partitions_max: partitionsMax } = this.#limits;
    const totals = totalsOf(this.#streams);
    const partitions = totals.partitions + this.#addedPartitions + after - before;
    if (partitions > partitionsMax)
      return `the node would have ${partitions} partitions, and journal.partitions_max allows ${partitionsMax}`;
    if (before === 0) {
      if (this.#streams.length + this.#addedStreamsOfNode >= streamsMax) return `the node has reached journal.streams_max (${streamsMax})`;
      const quota = this.#catalogue.reader.get('tenant', { name: tenant })?.quotas.streams ?? 0;
      const added = (this.#addedStreams.get(tenant) ?? 0) + 1;
      if (quota > 0 && (totals.streamsByTenant.get(tenant) ?? 0) + added > quota)
        return `the tenant "${tenant}" has reached its quota of ${quota} streams`;
      this.#addedStreams.set(tenant, added);
      this.#addedStreamsOfNode += 1;
    }
    this.#addedPartitions += after - before;
    return null;
  }
}

export function totalsOf(streams: readonly StreamDefinition[]): Totals {
  const known = knownTotals.get(streams);
  if (known !== undefined) return known;
  const totals = { partitions: 0, streamsByTenant: new Map<string, number>() };
  for (const { tenant, partitions } of streams) {
    totals.partitions += partitions;
    totals.streamsByTenant.set(tenant, (totals.streamsByTenant.get(tenant) ?? 0) + 1);
  }
  knownTotals.set(streams, totals);
  return totals;
}
