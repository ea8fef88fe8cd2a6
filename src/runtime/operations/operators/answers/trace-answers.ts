import {
  TRACE_DELETE,
  TRACE_LIST,
  TRACE_READ,
  TRACE_START,
  TRACE_STOP,
  type TraceAsk,
  type TraceListRow,
  type TracePage,
  type TraceStartAsk,
} from '../../../../admin/questions/mqtt-traces.js';
import { type Done, PAGE_MAX, type Page, type PageAsk, type Question } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import { checkFilter } from '../../../../broker/topics/names/topic-syntax.js';
import type { NodesHeard } from '../other-nodes.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { pageOfAll } from './pages.js';

/* The file of a trace is on the node that started it. That node collects the packets of all nodes, and the others pass requests on to it. */

async function startTrace(node: AskedNode, { seconds, ...order }: TraceStartAsk): Promise<Done> {
  const { name } = order;
  if (order.kind === 'topic' && checkFilter(order.value, Number.MAX_SAFE_INTEGER) !== 'ok')
    throw new BrokerError('RMQ-1036', '(value: must be a valid topic filter and not a shared subscription)');
  const { bodies, silent } = await tracesElsewhere(node);
  const holder = bodies.find(([, { items }]) => items.some((row) => row.name === name))?.[0];
  if (holder !== undefined)
    throw new BrokerError('RMQ-1031', `(trace "${name}" already exists on node ${holder.name}: delete it, or choose another name)`);
  node.watch.traces.start({ ...order, durationMs: seconds * 1000 }, node.clock.nowMs());
  await node.ordersDone(); // From now on every packet is noted.
  const missed = silent.length === 0 ? '' : `; ${node.shards.silenceText(silent)}`;
  return { text: `trace "${name}" runs for ${seconds} s or until it has ${order.bytesMax} bytes${missed}` };
}

function tracesElsewhere({ others }: AskedNode): Promise<NodesHeard<Page<TraceListRow>>> {
  return others.askAll(TRACE_LIST, { after: '', limit: PAGE_MAX });
}

function ownTraces({ watch, shards }: AskedNode): TraceListRow[] {
  return watch.traces.list().map(({ name, running, bytes, changedAtMs }) => ({
    name,
    bytes,
    changedAtMs,
    isRunning: running !== null,
    of: running === null ? watch.traces.targetOf(name) : `${running.kind} ${running.value}`,
    endsAtMs: running?.endsAtMs ?? null,
    lost: running?.lost ?? 0,
    ...shards.ownNodeField,
  }));
}

async function listTraces(node: AskedNode, ask: PageAsk): Promise<Page<TraceListRow>> {
  const { bodies, silent } = await tracesElsewhere(node);
  const rows = [...ownTraces(node), ...bodies.flatMap(([{ name }, { items }]) => items.map((row) => ({ ...row, node: name })))];
  rows.sort((left, right) => (left.name < right.name ? -1 : left.name > right.name ? 1 : 0));
  return { ...pageOfAll(rows, ask), silent };
}

async function readTrace({ watch }: AskedNode, { name, offset }: TraceAsk & { readonly offset: number }): Promise<TracePage> {
  const { bytes, next } = watch.traces.read(name, offset);
  return { base64: bytes.toString('base64'), next: next < 0 ? null : next };
}

async function stopTrace(node: AskedNode, { name }: TraceAsk): Promise<Done> {
  await node.ordersDone(); // What was noted up to now is on its way, in order.
  node.watch.traces.stop(name, node.clock.nowMs());
  return { text: `stopped the trace "${name}"` };
}

async function deleteTrace({ watch }: AskedNode, { name }: TraceAsk): Promise<Done> {
  watch.traces.delete(name);
  return { text: `deleted the trace "${name}"` };
}

/** Answers here, unless another node has the trace and this one does not. */
function onHolder<A extends TraceAsk, R extends object>(question: Question<A, R>, here: (node: AskedNode, ask: A) => Promise<R>): Answerer {
  return answerer(question, async (node, ask) => {
    if (node.shards.plan === null || node.watch.traces.list().some(({ name }) => name === ask.name)) return await here(node, ask);
    const { bodies, silent } = await tracesElsewhere(node);
    const holder = bodies.find(([, { items }]) => items.some(({ name }) => name === ask.name))?.[0];
    if (holder !== undefined) return await node.others.askOne(holder, question, ask);
    if (silent.length > 0)
      throw new BrokerError('RMQ-1024', `(${node.shards.silenceText(silent)}; no other node has the trace "${ask.name}")`);
    return await here(node, ask);
  });
}

export const TRACE_ANSWERS: readonly Answerer[] = [
  answerer(TRACE_START, startTrace),
  answerer(TRACE_LIST, listTraces),
  onHolder(TRACE_READ, readTrace),
  onHolder(TRACE_STOP, stopTrace),
  onHolder(TRACE_DELETE, deleteTrace),
];

export const OWN_TRACE_ANSWERS: readonly Answerer[] = [
  answerer(TRACE_LIST, async (node, ask) => pageOfAll(ownTraces(node), ask)),
  answerer(TRACE_READ, readTrace),
  answerer(TRACE_STOP, stopTrace),
  answerer(TRACE_DELETE, deleteTrace),
];
