import type { ConnectorTraffic } from '../../../admin/questions/overview.js';
import type { ConnectorReport } from '../../../connectors/control/ports.js';

/** Records per second that the sources of this node take in, and that its sinks read. */
export class ConnectorRates {
  rates: ConnectorTraffic = { messagesIn: 0, messagesOut: 0 };
  #records: ReadonlyMap<string, number> = new Map();

  /** Counts are stored, so a connector that starts here brings its past. Its first report only sets the base. */
  measure(reports: readonly ConnectorReport[], elapsedMs: number): void {
    const rates = { messagesIn: 0, messagesOut: 0 };
    const records = new Map<string, number>();
    for (const { tenant, id, epoch, kind, state, counts } of reports) {
      if (state === 'starting') continue;
      const key = `${tenant} ${id} ${epoch}`;
      const added = Math.max(0, counts.records - (this.#records.get(key) ?? counts.records));
      rates[kind === 'source' ? 'messagesIn' : 'messagesOut'] += (added * 1000) / elapsedMs;
      records.set(key, counts.records);
    }
    this.rates = rates;
    this.#records = records;
  }
}
