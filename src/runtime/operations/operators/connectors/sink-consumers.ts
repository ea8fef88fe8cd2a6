import type { ConnectorDetails } from '../../../../admin/questions/connector-forms.js';
import type { ConsumerListAsk } from '../../../../admin/questions/consumers.js';
import { matchesGlob } from '../../../../base/glob.js';
import type { ConsumerFacts, StreamName, WantedStreams } from '../../../../broker/operator/consumers/ports.js';
import { StreamSelection } from '../../../../broker/operator/consumers/stream-selection.js';
import { StreamResolver } from '../../../../broker/topics/streams/stream-resolver.js';
import type { AskedNode } from '../answers/answerer.js';
import { connectorRows } from './reports.js';

export interface SinkConsumers {
  readonly consumers: readonly ConsumerFacts[];
  readonly silent: readonly number[];
}

/** Returns the sinks that belong in a list of consumers. */
export async function sinkConsumers(
  node: AskedNode,
  { kind, tenant, match }: Pick<ConsumerListAsk, 'kind' | 'tenant' | 'match'>,
  streams: readonly StreamName[] | null,
): Promise<SinkConsumers> {
  if (kind !== '' && kind !== 'sink') return { consumers: [], silent: [] };
  const { rows, silent } = await connectorRows(node, tenant);
  const sinks = rows.filter((row) => row.kind === 'sink' && (match === '' || matchesGlob(match, row.name)));
  if (streams === null || sinks.length === 0) return { consumers: sinks.map((sink) => factsOf(node, sink)), silent };
  const resolver = new StreamResolver(node.shards, node.streams.all);
  const wanted = new StreamSelection(resolver, streams);
  return {
    consumers: sinks.filter(({ state }) => state !== 'finished').map((sink) => factsInStreams(node, sink, resolver, wanted)),
    silent,
  };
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

/** A report has the lag over all streams, so that in one stream is measured from the positions. Without any, the definition decides. */
function factsInStreams(node: AskedNode, sink: ConnectorDetails, resolver: StreamResolver, wanted: WantedStreams): ConsumerFacts {
  const positions = sink.partitions.flatMap(({ stream: topic, partition, next }) => {
    const stream = resolver.find(sink.tenant, topic)?.id;
    return stream === undefined ? [] : [{ topic, stream, partition, offset: next }];
  });
  const streams = sink.partitions.length > 0 ? [] : [...sink.streams, ...wanted.readBy(sink.tenant, sink.filters)];
  return { ...factsOf(node, sink), backlog: 0, oldestAtMs: null, positions, streams };
}
