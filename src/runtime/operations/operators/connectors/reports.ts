import { setTimeout as delay } from 'node:timers/promises';
import * as z from 'zod';
import type { Advice } from '../../../../admin/questions/connector-forms.js';
import { CONNECTOR_REPORT, type ConnectorDetails } from '../../../../admin/questions/connector-forms.js';
import type { OnNode, Question } from '../../../../admin/questions/question.js';
import type { ConnectorName, ConnectorPlan, ConnectorReport } from '../../../../connectors/control/ports.js';
import { digestOfSelection } from '../../../../connectors/delivery/selection-digest.js';
import { plansOf } from '../../../serving/connectors/plans.js';
import { type Answerer, type AskedNode, answerer } from '../answers/answerer.js';
import type { Silent } from '../questions.js';
import { commandLine } from './advice.js';
import { schemeOf } from './given-url.js';
import { connectorsOf } from './ground.js';

/* Joins the definitions in the catalogue with what the nodes report about running them. */

const WAIT_MS_MAX = 5000;
const WAIT_LOOK_MS = 50;
const RECENT_MS = 3_600_000;

type NodeReport = ConnectorReport & OnNode;

/** Only other nodes ask it. An empty tenant or name matches all. */
const OWN_REPORTS: Question<ConnectorName, { readonly reports: readonly ConnectorReport[] }> = {
  name: 'connector-report-list',
  summary: 'Lists the connectors that run on one node',
  asks: z.object({ tenant: z.string(), name: z.string() }),
  answers: z.looseObject({ reports: z.array(CONNECTOR_REPORT) }),
  http: null,
  role: 'admin',
  tenantScope: 'none',
  isAudited: false,
};

export const OWN_REPORTS_ANSWER: Answerer = answerer(OWN_REPORTS, async (node, ask) => ({ reports: ownReports(node, ask) }));

/** The sinks and sources of the whole cluster. An empty tenant or name matches all. */
export async function connectorRows(
  node: AskedNode,
  tenant: string,
  name = '',
): Promise<Silent & { readonly rows: readonly ConnectorDetails[]; readonly unreported: ReadonlySet<ConnectorDetails> }> {
  const plans = plansOf(node.catalogue, tenant || undefined).filter((plan) => name === '' || plan.name === name);
  if (plans.length === 0) return { rows: [], unreported: new Set(), silent: [] };
  const { reports, silent } = await gatherReports(node, { tenant, name });
  const byId = new Map(reports.map((report) => [`${report.tenant} ${report.id}`, report]));
  const rows = plans.map((plan) => rowOf(plan, byId.get(`${plan.tenant} ${plan.definition.id}`), node.clock.nowMs()));
  return { rows, unreported: new Set(rows.filter((row) => !byId.has(`${row.tenant} ${row.id}`))), silent };
}

/** Waits a few seconds at most for a change to take effect. @returns whether the connector's report has met the condition. */
export async function untilReported(node: AskedNode, key: ConnectorName, isMet: (report: ConnectorReport) => boolean): Promise<boolean> {
  const endMs = node.clock.monotonicMs() + WAIT_MS_MAX;
  while (node.clock.monotonicMs() < endMs) {
    const report = await reportOf(node, key);
    if (report !== undefined && isMet(report)) return true;
    await delay(WAIT_LOOK_MS);
  }
  return false;
}

/** Undefined if no node runs the connector. */
export async function reportOf(node: AskedNode, { tenant, name }: ConnectorName): Promise<ConnectorReport | undefined> {
  const id = plansOf(node.catalogue, tenant).find((plan) => plan.name === name)?.definition.id;
  return (await gatherReports(node, { tenant, name })).reports.findLast((report) => report.id === id);
}

/** The reports are in the order of their epochs, so the last one about a connector counts. */
async function gatherReports(node: AskedNode, ask: ConnectorName): Promise<Silent & { readonly reports: readonly NodeReport[] }> {
  const own = ownReports(node, ask).map((report) => ({ ...report, ...node.shards.ownNodeField }));
  const { bodies, silent } = await node.others.askAll(OWN_REPORTS, ask);
  const others = bodies.flatMap(([{ name }, { reports }]) => reports.map((report) => ({ ...report, node: name })));
  return { reports: [...own, ...others].sort((left, right) => left.epoch - right.epoch), silent };
}

function ownReports(node: AskedNode, { tenant, name }: ConnectorName): ConnectorReport[] {
  return connectorsOf(node).reports.filter(
    (report) => (tenant === '' || report.tenant === tenant) && (name === '' || report.name === name),
  );
}

function rowOf(plan: ConnectorPlan, report: NodeReport | undefined, nowMs: number): ConnectorDetails {
  const { tenant, name, kind, isEnabled, definition, fault } = plan;
  const {
    resets: _resets,
    retryBelow: _retryBelow,
    discardBelow: _discardBelow,
    forceBelow: _forceBelow,
    skips: _skips,
    pausedByUpgrade,
    ...defined
  } = definition;
  const {
    epoch: _epoch,
    selectionDigest,
    ...reported
  }: NodeReport = report ?? {
    ...{ tenant, name, kind, id: definition.id, type: schemeOf(definition.url), epoch: 0, state: 'starting', sinceMs: nowMs },
    counts: { records: 0, rows: 0, deadLetters: 0, missed: 0 },
    ...{ lag: 0, lagMs: 0, deadLettersWaiting: 0, lastError: null, lastGap: null, partitions: [] },
  };
  // The catalogue is newer than a report.
  const active = fault !== null ? 'misconfigured' : reported.state === 'paused' ? 'starting' : reported.state;
  const state = isEnabled ? active : 'paused';
  const sinceMs = state === reported.state ? reported.sinceMs : nowMs;
  const { withoutReading } = reported;
  const isCurrent = selectionDigest === digestOfSelection(definition);
  return {
    ...reported,
    ...defined,
    partitions: isCurrent ? reported.partitions : reported.partitions.map((one) => ({ ...one, unchangedFrom: one.next })),
    ...(pausedByUpgrade !== undefined && { upgradeAdvice: upgradeAdviceOf(plan, pausedByUpgrade) }),
    ...(withoutReading && { withoutReading: { ...withoutReading, isRecent: nowMs - withoutReading.atMs < RECENT_MS } }),
    state,
    sinceMs,
    lastError: fault === null ? reported.lastError : { text: fault, atMs: sinceMs },
  };
}

function upgradeAdviceOf({ tenant, name }: ConnectorPlan, differences: string): Advice {
  return {
    text: `An upgrade has paused this sink at its position, because its rows could change: ${differences}. Check its rows, and then resume it.`,
    command: commandLine(tenant, ['sink', 'test', name]),
  };
}
