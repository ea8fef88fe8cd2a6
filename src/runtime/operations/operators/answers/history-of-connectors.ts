import type { ConnectorRow } from '../../../../admin/questions/connector-forms.js';
import { connectorRows } from '../connectors/reports.js';
import type { HistorySource } from './history-source.js';

export function connectorHistory(kind: ConnectorRow['kind']): HistorySource {
  return {
    gauges: ['lag', 'lagMs'],
    counters: ['records', 'rows', 'deadLetters'],
    async sample(node) {
      const { rows, unreported } = await connectorRows(node, '');
      // The zeros of a connector that no node reports would show as a drained backlog, followed by a burst.
      return rows
        .filter((row) => row.kind === kind && !unreported.has(row))
        .sort((left, right) => right.lag - left.lag)
        .map(({ tenant, name, lag, lagMs, counts: { expired: _, ...counts } }) => ({ tenant, name, values: { lag, lagMs, ...counts } }));
    },
  };
}
