import {
  CLIENT_DETAILS,
  type ClientBacklog,
  type ClientDetails,
  type ConsumedQueue,
  type OneClientAsk,
} from '../../../../admin/questions/clients.js';
import { SESSION_SHOW, type SessionPage } from '../../../../admin/questions/mqtt-sessions.js';
import { BrokerError } from '../../../../base/errors.js';
import type { ClientUse } from '../../../../broker/operator/ports.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { askIfThere, assignmentsOf, findClients, readGroupsOf, readQueuesOf } from './client-parts.js';

/** The protocol of sessions whose clients are offline. */
const SESSION_PROTOCOL = 'mqtt';
const CONNECTIONS_MAX = 100;
const USES_MAX = 500;
const USE_ORDER: readonly ClientUse['action'][] = [
  'publish',
  'write-exchange',
  'write-stream',
  'subscribe',
  'read-queue',
  'read-stream',
  'use-group',
  'use-transaction',
];

export async function readClient(node: AskedNode, { tenant, clientId, protocol }: OneClientAsk): Promise<ClientDetails> {
  const { clients, silent } = await findClients(node, { tenant, clientId, protocol: '', stream: null });
  const found = clients.find(({ summary }) => protocol === '' || summary.protocol === protocol);
  const mayHaveSession = found === undefined ? protocol === '' || protocol === SESSION_PROTOCOL : found.summary.hasSession;
  // A silent shard would make the request for a session fail, although the client's connections are known.
  const isWorthAsking = found !== undefined || silent.every((shard) => node.shards.isUnlinked(shard));
  const session =
    mayHaveSession && isWorthAsking ? await readSession(node, tenant, clientId, found === undefined && silent.length > 0) : null;
  const groups = found === undefined ? [] : await readGroupsOf(node, found, '');
  const queues = found === undefined ? [] : await readQueuesOf(node, found);
  const assignments = groups.flatMap(assignmentsOf);
  const lag = assignments.reduce((sum, assignment) => sum + (assignment.lag ?? 0), 0);
  const uses = found === undefined ? subscriptionsOf(session) : [...found.uses.values()];
  return {
    clientId,
    tenant,
    protocol: found?.summary.protocol ?? (session === null ? protocol : SESSION_PROTOCOL),
    state: found !== undefined ? 'connected' : session === null ? 'unknown' : 'offline',
    client: found?.summary ?? null,
    connections: (found?.connections ?? [])
      .sort((left, right) => left.connectedAtMs - right.connectedAtMs)
      .slice(0, CONNECTIONS_MAX)
      .map((facts) => ({ ...facts, ...node.shards.nodeField(facts.shard) })),
    uses: uses.sort(byActionAndName).slice(0, USES_MAX),
    hasMoreUses: found?.hasMoreUses === true || uses.length > USES_MAX,
    assignments,
    queues,
    backlog: backlogOf(
      session,
      queues,
      lag,
      groups.some(({ isCut }) => isCut),
    ),
    session:
      session === null
        ? null
        : { expirySeconds: session.expirySeconds, endsAtMs: session.endsAtMs, ...(session.excess && { excess: session.excess }) },
    otherProtocols: clients.filter((client) => client !== found).map(({ summary }) => summary.protocol),
    silent,
  };
}

/** @param isNodeDown the caller reports the node that does not answer, so a session that may be there is no error. */
async function readSession(node: AskedNode, tenant: string, clientId: string, isNodeDown: boolean): Promise<SessionPage | null> {
  try {
    return (await askIfThere(node, SESSION_SHOW, { tenant, clientId }))?.session ?? null;
  } catch (error) {
    if (isNodeDown && error instanceof BrokerError && error.code === 'RMQ-1024') return null;
    throw error;
  }
}

/** The rules are applied to an offline session when its client returns, so nothing is denied yet. */
function subscriptionsOf(session: SessionPage | null): ClientUse[] {
  return (session?.filters ?? []).map(({ filter, options }) => ({
    action: 'subscribe',
    name: filter,
    qos: options.qos,
    messagesRate: null,
    lastAtMs: null,
    access: 'allow',
  }));
}

function byActionAndName(left: ClientUse, right: ClientUse): number {
  return USE_ORDER.indexOf(left.action) - USE_ORDER.indexOf(right.action) || (left.name < right.name ? -1 : 1);
}

function backlogOf(session: SessionPage | null, queues: readonly ConsumedQueue[], groupLag: number, isLagCut: boolean): ClientBacklog {
  const { waiting = 0, queued = 0, waitsMore = false, behindMs = null } = session ?? {};
  const inFlight = queues.reduce((sum, { unacknowledged }) => sum + unacknowledged, session?.inFlight ?? 0);
  const lag = queues.reduce((sum, { ready }) => sum + (ready ?? 0), groupLag);
  return {
    total: waiting + inFlight + lag,
    isMore: waitsMore || isLagCut || queues.some(({ ready }) => ready === null),
    stored: waiting - queued,
    queued,
    inFlight,
    lag,
    oldestMs: behindMs,
  };
}

export function clientNotFound(node: AskedNode, clientId: string, silent: readonly number[]): BrokerError {
  if (silent.length > 0)
    return new BrokerError('RMQ-1024', `(${node.shards.silenceText(silent)}; the other shards have no client "${clientId}")`);
  return new BrokerError('RMQ-1023', `(client "${clientId}" is not connected)`, { cure: 'List the clients with `robust-ctl client list`' });
}

export const CLIENT_DETAILS_ANSWER: Answerer = answerer(CLIENT_DETAILS, async (node, { allowUnknown, ...ask }) => {
  const details = await readClient(node, ask);
  if (details.state === 'unknown' && !allowUnknown) throw clientNotFound(node, ask.clientId, details.silent);
  return details;
});
