import { ALARM_LIST, type AlarmListAsk, type AlarmRow } from '../../../../admin/questions/alarms.js';
import { PAGE_MAX, type Page } from '../../../../admin/questions/question.js';
import { ALARMS, CLUSTER_ALARMS } from '../../watch/alarm-kinds.js';
import type { Silent } from '../questions.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { pageOfAll } from './pages.js';

function ownAlarms({ watch: { alarms }, shards }: AskedNode, isPast: boolean): AlarmRow[] {
  const node = shards.ownNodeField;
  return (isPast ? alarms.past : alarms.active).map((alarm) => ({ deactivatedAtMs: null, ...alarm, ...ALARMS[alarm.name], ...node }));
}

/** The alarms of all nodes. Each other node contributes at most one full page. */
export async function gatherAlarms(node: AskedNode, isPast: boolean): Promise<Silent & { readonly rows: readonly AlarmRow[] }> {
  const rows = ownAlarms(node, isPast);
  if (node.shards.plan === null) return { rows, silent: [] };
  const { bodies, silent } = await node.others.askAll(ALARM_LIST, { after: '', limit: PAGE_MAX, isPast });
  for (const [{ name }, { items }] of bodies) {
    const shared = rows.filter((row) => CLUSTER_ALARMS.has(row.name));
    for (const row of items) if (!shared.some((known) => isSameIncident(known, row))) rows.push({ ...row, node: name });
  }
  const keyOf = (row: AlarmRow): string => `${row.name} ${row.subject} ${row.node}`;
  rows.sort((left, right) => (right.deactivatedAtMs ?? 0) - (left.deactivatedAtMs ?? 0) || (keyOf(left) < keyOf(right) ? -1 : 1));
  return { rows, silent };
}

/** Every node raises the alarms about the cluster by itself, and the list shows each incident once. */
function isSameIncident(left: AlarmRow, right: AlarmRow): boolean {
  const endOf = ({ deactivatedAtMs }: AlarmRow): number => deactivatedAtMs ?? Number.POSITIVE_INFINITY;
  const overlaps = left.activatedAtMs <= endOf(right) && right.activatedAtMs <= endOf(left);
  return left.name === right.name && left.subject === right.subject && overlaps;
}

async function listAlarms(node: AskedNode, ask: AlarmListAsk): Promise<Page<AlarmRow>> {
  const { rows, silent } = await gatherAlarms(node, ask.isPast);
  return { ...pageOfAll(rows, ask), silent };
}

export const ALARM_ANSWERS: readonly Answerer[] = [answerer(ALARM_LIST, listAlarms)];

export const OWN_ALARM_ANSWERS: readonly Answerer[] = [
  answerer(ALARM_LIST, async (node, ask) => pageOfAll(ownAlarms(node, ask.isPast), ask)),
];
