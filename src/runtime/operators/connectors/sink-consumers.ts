import type { ConnectorDetails } from '../../../admin/questions/connector-forms.js';
import type { ConsumerListAsk } from '../../../admin/questions/consumers.js';
import { matchesGlob } from '../../../base/glob.js';
import type { ConsumerFacts } from '../../../broker/operator/consumers/ports.js';
import type { AskedNode } from '../answers/answerer.js';
import { connectorRows } from './reports.js';

export interface SinkConsumers {
  readonly consumers: readonly ConsumerFacts[];
  readonly silent: readonly number[];
}

/** Returns the sinks that belong in a list of consumers. */
export async function sinkConsumers(node: AskedNode, { kind, tenant, match, stream }: ConsumerListAsk): Promise<SinkConsumers> {
  if (kind !== '' && kind !== 'sink') return { consumers: [], silent: [] };
  const { rows, silent } = await connectorRows(node, tenant);
  const sinks = rows.filter((row) => row.kind === 'sink' && (match === '' || matchesGlob(match, row.name)));
  return { consumers: sinks.map((sink) => (stream === '' ? factsOf(node, sink) : factsInStream(node, sink, stream))), silent };
}

function factsOf({ clock }: AskedNode, { tenant, name, state, lag, lagMs, partitions }: ConnectorDetails): ConsumerFacts {
  return {
    kind: 'sink',
    protocol: 'connector',
    tenant,
    name,
    filter: '',
    state: state[0].toUpperCase() + state.slice(1),
    members: state === 'running' ? 1 : 0,
    backlog: lag,
    oldestAtMs: lag === 0 ? null : Math.round(clock.nowMs() - lagMs),
    isLowerBound: partitions.length === 0,
    positions: [],
    streams: partitions.map(({ stream }) => stream),
  };
}

/** A report has the lag over all streams, so that in one stream is measured from the positions. A finished sink reads no stream. */
function factsInStream(node: AskedNode, sink: ConnectorDetails, topic: string): ConsumerFacts {
  const id = node.streams.all.find(({ tenant, name }) => tenant === sink.tenant && name === topic)?.id;
  const positions = sink.partitions.flatMap(({ stream, partition, next }) =>
    id === undefined || stream !== topic || sink.state === 'finished' ? [] : [{ topic, stream: id, partition, offset: next }],
  );
  return { ...factsOf(node, sink), backlog: 0, oldestAtMs: null, positions, streams: [topic] };
}
