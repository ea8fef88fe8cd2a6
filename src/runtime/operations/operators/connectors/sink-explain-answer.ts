import type { ConnectorDetails } from '../../../../admin/questions/connector-forms.js';
import {
  type ExplainedRecord,
  SINK_EXPLAIN,
  type SinkExplainAsk,
  type SinkExplanation,
  type SinkVerdict,
} from '../../../../admin/questions/sink-explain.js';
import { BrokerError } from '../../../../base/errors.js';
import { isTopicName } from '../../../../broker/topics/names/topic-syntax.js';
import type { ConnectorCalls, DryRunRequest } from '../../../../connectors/control/ports.js';
import { type Answerer, type AskedNode, answerer } from '../answers/answerer.js';
import { findDeadLetter } from './dead-letter-search.js';
import { connectorsOf } from './ground.js';
import { connectorRows } from './reports.js';
import { verdictOf } from './sink-verdict.js';

const SINKS_MAX = 50;
/** The time for searching the dead letters of all sinks. */
const SEARCH_MS_MAX = 3000;

async function explain(node: AskedNode, ask: SinkExplainAsk): Promise<SinkExplanation> {
  const request = requestOf(ask);
  const connectors = connectorsOf(node);
  const { rows, silent } = await connectorRows(node, ask.tenant, ask.sink);
  const all = rows.filter(({ kind }) => kind === 'sink');
  if (all.length === 0)
    throw new BrokerError('RMQ-1023', `(tenant "${ask.tenant}" has no sink${ask.sink === undefined ? '' : ` "${ask.sink}"`})`, {
      cure: 'robust-ctl sink list shows the sinks. To explain what a client receives, add --client',
    });
  const record = await findRecord(connectors, request);
  const endMs = node.clock.monotonicMs() + SEARCH_MS_MAX;
  const judge = async (sink: ConnectorDetails): Promise<SinkVerdict> => {
    const { tenant, filters, streams, sql } = sink;
    const run = await connectors.dryRun({ tenant, filters, streams, sql, on: { place: record } });
    const { expiresAtMs = Number.POSITIVE_INFINITY } = run.results.at(0) ?? {};
    const mayHaveExpired = sink.counts.expired !== undefined && expiresAtMs <= node.clock.nowMs();
    return await verdictOf({ sink, record, run, mayHaveExpired, findLetter: () => findDeadLetter(node, connectors, sink, record, endMs) });
  };
  const sinks: SinkExplanation['sinks'][number][] = [];
  for (const sink of all.slice(0, SINKS_MAX)) sinks.push({ name: sink.name, ...(await judge(sink).catch(verdictOfError)) });
  return { record, sinks, moreSinks: all.length - sinks.length, silent };
}

/** One sink that cannot be judged must not hide the others. */
function verdictOfError(error: unknown): SinkVerdict {
  if (!(error instanceof BrokerError)) throw error;
  return { verdict: 'unknown', sentences: [error.message] };
}

/** Returns a dry run without a rule, which finds the record as a sink would read it. */
function requestOf({ tenant, topic, stream, partition, offset }: SinkExplainAsk): DryRunRequest {
  if (topic === undefined && stream !== undefined && partition !== undefined && offset !== undefined)
    return { tenant, filters: [], streams: [stream], sql: '', on: { place: { stream, partition, offset } } };
  if (topic === undefined || (stream ?? partition ?? offset) !== undefined)
    throw new BrokerError('RMQ-1036', '(give either a topic, or a stream with a partition and an offset)');
  if (!isTopicName(topic)) throw new BrokerError('RMQ-1036', '(topic: a topic has no wildcards)');
  return { tenant, filters: [topic], streams: [], sql: '', on: { last: 1 } };
}

async function findRecord(connectors: ConnectorCalls, request: DryRunRequest): Promise<ExplainedRecord> {
  const found = (await connectors.dryRun(request)).results.at(0);
  if (found !== undefined) {
    const { stream, partition, offset, topic, timestampMs } = found;
    return { stream, partition, offset, topic, timestampMs };
  }
  if ('place' in request.on)
    throw new BrokerError('RMQ-1023', '(there is no committed record at this stream, partition and offset)', {
      cure: 'Check the place with robust-ctl stream read. The record may have been deleted, or belong to an open or aborted transaction',
    });
  throw new BrokerError('RMQ-1023', '(none of the newest stored records has this topic)', {
    cure: 'Name an older record by its stream, partition and offset. QoS 0 is stored only for the topics of a stream or a sink',
  });
}

export const SINK_EXPLAIN_ANSWER: Answerer = answerer(SINK_EXPLAIN, explain);
