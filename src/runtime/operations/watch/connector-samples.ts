import type { NodeSample } from '../../../admin/ports.js';
import type { ConnectorReport, ConnectorState } from '../../../connectors/control/ports.js';
import { one } from './process-samples.js';

const STATES: readonly ConnectorState[] = ['starting', 'running', 'unavailable', 'misconfigured', 'paused', 'finished'];
/** Bounds the number of series. */
const CONNECTORS_MAX = 1000;

/** Returns the metrics of the sinks and sources that run on this node. */
export function connectorSamples(reports: readonly ConnectorReport[]): NodeSample[] {
  if (reports.length === 0) return [];
  const shown = [...reports].sort((left, right) => (keyOf(left) < keyOf(right) ? -1 : 1)).slice(0, CONNECTORS_MAX);
  const family = (name: string, help: string, value: (report: ConnectorReport) => number, of = shown): NodeSample => ({
    name: `robustmq_connector_${name}`,
    kind: name.endsWith('_total') ? 'counter' : 'gauge',
    help,
    samples: of.map((report) => [labelsOf(report), value(report)]),
  });
  const sinks = shown.filter(({ kind }) => kind === 'sink');
  return [
    {
      name: 'robustmq_connector_state',
      kind: 'gauge',
      help: '1 for the state that the sink or source is in, and 0 for the other states',
      samples: shown.flatMap((report) => STATES.map((state) => [{ ...labelsOf(report), state }, report.state === state ? 1 : 0] as const)),
    },
    family('lag_records', 'Records that the connector has not read yet', ({ lag }) => lag),
    family('lag_seconds', 'Age of the oldest record that the sink has not read yet', ({ lagMs }) => lagMs / 1000, sinks),
    family('records_total', 'Records that the connector has read', ({ counts }) => counts.records),
    family('rows_total', 'Rows that the sink has written, or messages that the source has stored', ({ counts }) => counts.rows),
    family('dead_letters_total', 'Records that became dead letters', ({ counts }) => counts.deadLetters),
    family('dead_letters_waiting', 'Dead letters that were neither retried nor discarded', ({ deadLettersWaiting }) => deadLettersWaiting),
    family('missed_total', 'Records that were deleted before the connector read them', ({ counts }) => counts.missed),
    family('expired_total', 'Records that the sink did not pass on because they had expired', ({ counts }) => counts.expired ?? 0, sinks),
    one('robustmq_connectors_left_out', 'gauge', 'Connectors without series, because there are too many', reports.length - shown.length),
  ];
}

function keyOf({ tenant, name }: ConnectorReport): string {
  return `${tenant}\0${name}`;
}

function labelsOf({ tenant, name, kind }: ConnectorReport): Record<string, string> {
  return { tenant, connector: name, kind };
}
