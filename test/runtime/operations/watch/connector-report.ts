import type { ConnectorReport } from '../../../../src/connectors/control/ports.js';

/** Returns the report of a sink that is well, with some changes. */
export function connectorReport(changes: Partial<ConnectorReport> = {}): ConnectorReport {
  return {
    tenant: 'default',
    name: 'readings',
    id: 'id',
    kind: 'sink',
    type: 'postgresql',
    epoch: 1,
    state: 'running',
    sinceMs: 0,
    counts: { records: 0, rows: 0, deadLetters: 0, missed: 0 },
    lag: 0,
    lagMs: 0,
    deadLettersWaiting: 0,
    lastError: null,
    lastGap: null,
    partitions: [],
    ...changes,
  };
}
