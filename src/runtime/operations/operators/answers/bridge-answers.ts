import { BRIDGE_LIST, type BridgeRow } from '../../../../admin/questions/bridges.js';
import { PAGE_MAX, type Page, type PageAsk } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import { sessionKey } from '../../../../base/tenant-names.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { pageOfAll } from './pages.js';

/** A bridge runs on one node of a cluster. If several nodes report on it, the report with the earliest of these states is shown. */
const STATES: readonly string[] = ['running', 'connecting', 'waiting', 'paused', 'closed'];

const UNHEARD = {
  state: 'unknown',
  sinceMs: null,
  sent: 0,
  received: 0,
  inFlight: 0,
  held: 0,
  dropped: {},
  lastDropped: '',
  lastFault: '',
  lastFaultAtMs: 0,
};

async function listBridges(node: AskedNode, ask: PageAsk): Promise<Page<BridgeRow>> {
  const { bodies, silent } = await node.others.askAll(BRIDGE_LIST, { after: '', limit: PAGE_MAX });
  const rows = new Map<string, BridgeRow>();
  for (const row of [...ownBridges(node), ...bodies.flatMap(([, { items }]) => items)]) {
    const known = rows.get(row.name);
    if (known === undefined || rankOf(row) < rankOf(known)) rows.set(row.name, row);
  }
  const page = pageOfAll([...rows.values()], ask);
  const items = await Promise.all(page.items.map(async (row) => ({ ...row, backlog: await backlogOf(node, row.tenant, row.name) })));
  return { ...page, items, silent };
}

function rankOf({ state }: BridgeRow): number {
  return STATES.includes(state) ? STATES.indexOf(state) : STATES.length;
}

/** The bridges in the settings of this node, without their backlogs. */
function ownBridges({ about, shards }: AskedNode): BridgeRow[] {
  const { settings, bridges } = about();
  return settings.mqtt.bridges.map(({ name, url, tenant }) => {
    const found = bridges.find(({ report }) => report.name === name);
    const { state, sinceMs, sent, received, inFlight, held, dropped, lastDropped, lastFault, lastFaultAtMs } = found?.report ?? UNHEARD;
    return {
      name,
      url,
      tenant,
      state,
      sinceMs,
      shard: found?.shard ?? null,
      ...(found === undefined ? {} : shards.ownNodeField),
      backlog: null,
      sent,
      received,
      inFlight,
      held,
      dropped,
      lastDropped,
      lastFault,
      lastFaultAtMs: lastFaultAtMs === 0 ? null : lastFaultAtMs,
    };
  });
}

/** Counts the messages that wait in the session of the bridge. */
async function backlogOf(node: AskedNode, tenant: string, name: string): Promise<number | null> {
  try {
    const { session } = await node.sessions.show(sessionKey(tenant, `bridge-${name}`));
    return session.waiting;
  } catch (error) {
    if (error instanceof BrokerError) return null;
    throw error;
  }
}

export const BRIDGE_ANSWERS: readonly Answerer[] = [answerer(BRIDGE_LIST, listBridges)];

export const OWN_BRIDGE_ANSWERS: readonly Answerer[] = [answerer(BRIDGE_LIST, async (node, ask) => pageOfAll(ownBridges(node), ask))];
