import type { JsonTable } from '../../protocols/amqp/operator/ports.js';
import { ALARM_LIST } from '../questions/alarms.js';
import { AMQP_POLICY_LIST } from '../questions/amqp-routing.js';
import { NODE_SHOW } from '../questions/node.js';
import type { ManagedNode } from './managed-node.js';
import { listenersOf, resourceAlarms } from './node-routes.js';
import { readAll } from './requests.js';
import { badRequest, type ManagementCall, type ManagementRoute } from './route.js';

/** Returns null if the check passes, else the reason and the details of its failure. */
type Check = (call: ManagementCall, node: ManagedNode) => Promise<(JsonTable & { readonly reason: string }) | null>;

const DAY_MS = 86_400_000;
const UNITS_MS: ReadonlyMap<string, number> = new Map([
  ['days', DAY_MS],
  ['weeks', 7 * DAY_MS],
  ['months', 30 * DAY_MS],
  ['years', 365 * DAY_MS],
]);

function protocolNamed(given: string): string {
  const name = given.toLowerCase().replace(/^(amqps?)(?:-?0[-_.]?9[-_.]?1|-?1[-_.]?0)/, '$1');
  return name.replace(/^(amqp|mqtt)s$/, '$1/ssl');
}

const isRunning: Check = async ({ ask }, node) => {
  if (!node.isServing) return { reason: 'the node is stopping' };
  const failed = (await ask(NODE_SHOW, {})).checks.filter(({ isWell }) => !isWell);
  return failed.length === 0 ? null : { reason: failed.map(({ sentence }) => sentence).join('; ') };
};

const isBelowLimit: Check = async ({ ask }, { connectionsMax: limit }) => {
  const connections = (await ask(NODE_SHOW, {})).shards.reduce((sum, shard) => sum + shard.connections, 0);
  return connections < limit ? null : { reason: 'node connection limit is reached', connections, limit };
};

const hasTopology: Check = async ({ ask }) => {
  await ask(AMQP_POLICY_LIST, { limit: 1 }); // It fails with 503 while the exchanges and queues are not loaded.
  return null;
};

/** Fails while a lane has lost a copy or its leader, because another node that stops may then take its majority. */
const hasAllCopies: Check = async ({ ask }) => {
  const alarms = (await readAll(ask, ALARM_LIST, {})).filter(({ name }) => name === 'lane-under-replicated' || name === 'lane-no-leader');
  return alarms.length === 0 ? null : { reason: alarms.map(({ message }) => message).join('; '), queues: [] };
};

const CHECKS: Readonly<Record<string, Check>> = {
  alarms: async ({ ask }, node) => {
    const alarms = await resourceAlarms(ask, node);
    return alarms.length === 0 ? null : { reason: 'There are alarms in effect in the cluster', alarms };
  },
  'local-alarms': async ({ ask }, node) => {
    const alarms = (await resourceAlarms(ask, node)).filter((alarm) => alarm.node === node.name);
    return alarms.length === 0 ? null : { reason: 'There are alarms in effect on the node', alarms };
  },
  'port-listener/:port': async ({ ask, params }, node) => {
    if (!/^\d{1,5}$/.test(params.port)) throw badRequest('Invalid port');
    const ports = (await listenersOf(ask, node)).map(({ port }) => port);
    return ports.includes(Number(params.port)) ? null : { reason: 'No active listener', missing: Number(params.port), ports };
  },
  'protocol-listener/:protocols': async ({ ask, params }, node) => {
    const protocols = [...new Set((await listenersOf(ask, node)).map(({ protocol }) => protocol))];
    const missing = params.protocols.split(',').filter((name) => !protocols.includes(protocolNamed(name)));
    return missing.length === 0 ? null : { reason: 'No active listener', missing, protocols };
  },
  'certificate-expiration/:within/:unit': async ({ ask, params }) => {
    const unitMs = UNITS_MS.get(params.unit);
    if (unitMs === undefined || !/^\d{1,6}$/.test(params.within)) throw badRequest('Give a number of days, weeks, months or years');
    const { certificates, nowMs } = await ask(NODE_SHOW, {});
    const expired = certificates.flatMap(({ listener, name, endsAtMs }) =>
      endsAtMs === null || endsAtMs > nowMs + Number(params.within) * unitMs
        ? []
        : [{ listener, certificate: name, certificate_expires_on: [new Date(endsAtMs).toISOString()] }],
    );
    return expired.length === 0 ? null : { reason: 'Certificates expiring', expired };
  },
  'virtual-hosts': hasTopology,
  'metadata-store/initialized': hasTopology,
  'metadata-store/initialized/with-data': hasTopology,
  'node-is-quorum-critical': hasAllCopies,
  'is-in-service': isRunning,
  'below-node-connection-limit': isBelowLimit,
  'ready-to-serve-clients': async (call, node) =>
    (await isRunning(call, node)) ?? (await isBelowLimit(call, node)) ?? hasTopology(call, node),
};

export function healthRoutes(node: ManagedNode): readonly ManagementRoute[] {
  const checks = Object.entries(CHECKS).map(([name, check]) => [`/health/checks/${name}`, check] as const);
  return [...checks, ['/healthchecks/node', isRunning] as const].map(([path, check]) => ({
    method: 'GET',
    path,
    needs: 'management',
    answer: async (call) => {
      const failure = await check(call, node);
      return failure === null ? { status: 200, body: { status: 'ok' } } : { status: 503, body: { status: 'failed', ...failure } };
    },
  }));
}
