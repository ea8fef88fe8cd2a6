import { setImmediate as nextTurn } from 'node:timers/promises';
import * as z from 'zod';
import { BrokerError } from '../../base/errors.js';
import { patternOfTenant } from '../../base/tenant-patterns.js';
import { PRODUCT_VERSION } from '../../base/version.js';
import { DEFAULT_VHOST, tenantOfVhost, vhostOfTenant } from '../../base/vhost-names.js';
import type { JsonTable } from '../../protocols/amqp/operator/ports.js';
import { AMQP_QUEUE_DECLARE, AMQP_QUEUE_LIST } from '../questions/amqp-queues.js';
import {
  AMQP_BINDING_ADD,
  AMQP_BINDING_LIST,
  AMQP_EXCHANGE_DECLARE,
  AMQP_EXCHANGE_LIST,
  AMQP_POLICY_LIST,
  AMQP_POLICY_PUT,
} from '../questions/amqp-routing.js';
import {
  type AccessEntry,
  exportAccess,
  importVhostLimits,
  planAccess,
  VHOST_LIMITS_COMPONENT,
  vhostsLeftOpen,
} from './access-definitions.js';
import {
  BINDING_BODY,
  bindingDefinition,
  declarationOf,
  EXCHANGE_BODY,
  exchangeDefinition,
  OPERATOR_POLICY,
  operatorParameter,
  POLICY_BODY,
  policyDefinition,
  policyOf,
  QUEUE_BODY,
  queueDefinition,
} from './forms.js';
import { faultsOf, readAll } from './requests.js';
import type { Ask } from './route.js';

/* RabbitMQ's definitions. The management API and robust-ctl both export and import them here, with ordinary questions. */

/** Changes that are asked at the same time, so that they share commits. */
const IN_FLIGHT_MAX = 16;
/** An import goes on after these errors, which concern one entry. Others would repeat for every entry. */
const OF_ONE_ENTRY: ReadonlySet<unknown> = new Set(['RMQ-1022', 'RMQ-1023', 'RMQ-1031', 'RMQ-1036', 'RMQ-1040']);
/** These global parameters describe the cluster that the definitions came from. */
const OF_THE_SOURCE: ReadonlySet<string> = new Set([
  'cluster_name',
  'cluster_tags',
  'internal_cluster_id',
  'imported_definition_hash_value',
]);

const entries = <Entry extends z.ZodType>(entry: Entry) => z.array(entry).default(() => []);
const inVhost = { vhost: z.string().min(1).optional() };
const named = z.object({ ...inVhost, name: z.string() });
const ofAccess = entries(z.looseObject({}));

const DEFINITIONS = z.object({
  users: ofAccess,
  vhosts: ofAccess,
  permissions: ofAccess,
  topic_permissions: ofAccess,
  global_parameters: entries(z.object({ name: z.string() })),
  parameters: entries(named.extend({ component: z.string(), value: z.unknown() })),
  policies: entries(named.and(POLICY_BODY)),
  queues: entries(named.extend({ type: z.string().optional() }).and(QUEUE_BODY)),
  exchanges: entries(named.and(EXCHANGE_BODY)),
  bindings: entries(
    z
      .object({ ...inVhost, source: z.string(), destination: z.string(), destination_type: z.enum(['queue', 'exchange']) })
      .and(BINDING_BODY),
  ),
});
const KINDS = DEFINITIONS.keyof().options;
const LIST = z.custom<unknown[]>(Array.isArray, 'expected array');
/** The same object, with entries that are not checked yet. */
const LISTS = z.object(Object.fromEntries(KINDS.map((kind) => [kind, LIST.optional()])), 'expected a JSON object');
/** A longer name is no spelling of a known field. */
const FIELD_LENGTH_MAX = 64;

const plainName = (name: string): string => name.toLowerCase().replace(/[\s_-]/g, '');
/** The lists, and the fields of their entries that have a default. */
const FIELDS: ReadonlyMap<string, string> = new Map(
  [
    ...KINDS,
    ...'type durable auto_delete internal arguments routing_key priority apply-to tags limits password_hash hashing_algorithm'.split(' '),
  ].map((name) => [plainName(name), name]),
);

type Definitions = z.infer<typeof DEFINITIONS>;

export interface ImportReport {
  /** The number of entries of each kind that are in force now, whether or not they were before. */
  readonly imported: Record<string, number>;
  /** Queues and exchanges that exist with other properties. They stay as they are. */
  readonly kept: string[];
  readonly failed: string[];
  /** Vhosts that anonymous clients can enter, although the definitions have users. */
  readonly leftOpen: string[];
}

/** Exclusive queues belong to their connections, and are left out. @param vhost null for all vhosts, with users and permissions. */
export async function exportDefinitions(ask: Ask, vhost: string | null, version: string): Promise<JsonTable> {
  const tenant = vhost === null ? '' : patternOfTenant(tenantOfVhost(vhost));
  const policies = await readAll(ask, AMQP_POLICY_LIST, { tenant });
  const exchanges = await readAll(ask, AMQP_EXCHANGE_LIST, { tenant, hasCounts: false });
  const bindings = await readAll(ask, AMQP_BINDING_LIST, { tenant });
  const queues = (await readAll(ask, AMQP_QUEUE_LIST, { tenant, hasCounts: false })).filter(({ isExclusive }) => !isExclusive);
  const exported = new Set(queues.map((queue) => JSON.stringify([queue.vhost, queue.name])));
  const { parameters: limits = [], ...access }: { parameters?: readonly JsonTable[] } = vhost === null ? await exportAccess(ask) : {};
  const lists = {
    parameters: [...limits, ...policies.filter(({ isOperator }) => isOperator).map(operatorParameter)],
    policies: policies.filter(({ isOperator }) => !isOperator).map(policyDefinition),
    queues: queues.map(queueDefinition),
    exchanges: exchanges.filter(({ name }) => !isPredeclared(name)).map(exchangeDefinition),
    bindings: bindings
      .filter((binding) => binding.destinationKind === 'exchange' || exported.has(JSON.stringify([binding.vhost, binding.destination])))
      .map(bindingDefinition),
  };
  const head = { rabbit_version: version, rabbitmq_version: version, product_name: 'RobustMQ', product_version: PRODUCT_VERSION };
  if (vhost === null) return { ...head, rabbitmq_definition_format: 'cluster', ...access, global_parameters: [], ...lists };
  const own = Object.entries(lists).map(([kind, rows]) => [kind, rows.map(({ vhost: _, ...row }) => row)]);
  return { ...head, rabbitmq_definition_format: 'single_virtual_host', original_vhost_name: vhost, ...Object.fromEntries(own) };
}

function isPredeclared(exchange: string): boolean {
  return exchange === '' || exchange.startsWith('amq.');
}

/** Refuses a field that would be ignored as unknown, though it is a known one in another spelling, such as `Queues` or `auto-delete`. */
function checkSpelling(value: unknown, place: string): void {
  for (const name of Object.keys(typeof value === 'object' && value !== null ? value : {})) {
    const meant = name.length > FIELD_LENGTH_MAX ? undefined : FIELDS.get(plainName(name));
    if (meant !== undefined && meant !== name) throw invalid(`${place}"${name}" must be written "${meant}"`);
  }
}

function invalid(why: string): BrokerError {
  const cure = 'Use the JSON that `rabbitmqctl export_definitions` or GET /api/definitions writes';
  return new BrokerError('RMQ-1036', `(definitions: ${why})`, { cure });
}

/** The lists may be very long, so each entry is checked in a turn of its own. The first faulty entry ends the check. */
async function parseLists(json: unknown): Promise<Definitions> {
  const { data: lists, error } = LISTS.safeParse(json);
  if (error !== undefined) throw invalid(faultsOf(error));
  checkSpelling(json, '');
  const definitions = DEFINITIONS.parse({});
  for (const kind of KINDS) {
    const form: z.ZodType = DEFINITIONS.shape[kind].unwrap().element;
    const checked: unknown[] = definitions[kind];
    for (const [at, entry] of (lists[kind] ?? []).entries()) {
      await nextTurn();
      checkSpelling(entry, `${kind}[${at}]: `);
      const result = form.safeParse(entry);
      if (!result.success) throw invalid(faultsOf(result.error, [kind, at]));
      checked.push(result.data);
    }
  }
  return definitions;
}

/** Checks the form of everything before anything is changed. @throws BrokerError RMQ-1036. */
async function parse(json: unknown, vhost: string | null): Promise<Definitions> {
  const data = await parseLists(json);
  if (!KINDS.some((kind) => Object.hasOwn(json as object, kind))) throw invalid(`the object has none of ${KINDS.join(', ')}`);
  for (const kind of ['parameters', 'policies', 'queues', 'exchanges', 'bindings'] as const) {
    const at = vhost === null ? data[kind].findIndex((entry) => entry.vhost === undefined) : -1;
    if (at >= 0)
      throw new BrokerError('RMQ-1036', `(definitions: ${kind}[${at}] names no vhost)`, {
        cure: 'Import the definitions of a single vhost with --vhost, or with POST /api/definitions/VHOST',
      });
  }
  return data;
}

/** Checks the form of definitions for all vhosts, and changes nothing. @throws BrokerError RMQ-1036. */
export async function checkDefinitions(json: unknown): Promise<Pick<Definitions, 'users' | 'permissions'>> {
  const all = await parse(json, null);
  await planAccess(all);
  return all;
}

/**
 * Adds the definitions, and deletes nothing, so an import can be repeated.
 * @param vhost puts everything into this vhost, and leaves out users, vhosts and permissions. Null: each entry names its vhost.
 */
export async function importDefinitions(ask: Ask, json: unknown, vhost: string | null): Promise<ImportReport> {
  const all = await parse(json, vhost);
  const ofUsers = vhost === null ? await planAccess(all) : [];
  const report: ImportReport = { imported: {}, kept: [], failed: [], leftOpen: [] };
  const each = async <Entry extends { readonly vhost?: string | undefined }>(
    kind: string,
    list: readonly Entry[],
    nameOf: (entry: Entry) => string,
    put: (entry: Entry, tenant: string) => Promise<unknown>,
  ): Promise<void> => {
    const steps = list.map((entry) => {
      const home = vhost ?? entry.vhost ?? DEFAULT_VHOST;
      return { what: `${nameOf(entry)} in vhost '${home}'`, put: () => put(entry, tenantOfVhost(home)) };
    });
    await importKind(ask, kind, steps, report);
  };
  for (const [kind, steps] of ofUsers) await importKind(ask, kind, steps, report);
  for (const { name } of all.global_parameters)
    if (!OF_THE_SOURCE.has(name)) report.failed.push(`global parameter '${name}': global parameters are not supported`);
  await each(
    'parameters',
    all.parameters,
    ({ component, name }) => `${component} '${name}'`,
    (parameter, tenant) => importParameter(ask, parameter, tenant),
  );
  await each(
    'policies',
    all.policies,
    ({ name }) => `policy '${name}'`,
    (policy, tenant) => ask(AMQP_POLICY_PUT, { tenant, name: policy.name, ...policyOf(policy) }),
  );
  await each(
    'exchanges',
    all.exchanges.filter(({ name }) => !isPredeclared(name)),
    ({ name }) => `exchange '${name}'`,
    (exchange, tenant) => {
      const { name, type, internal: isInternal } = exchange;
      return ask(AMQP_EXCHANGE_DECLARE, { tenant, name, type, isInternal, ...declarationOf(exchange) });
    },
  );
  // Like RabbitMQ, it leaves out the queues that a server has named.
  const isServerNamed = (name: string): boolean => name.startsWith('amq.');
  await each(
    'queues',
    all.queues.filter(({ name }) => !isServerNamed(name)),
    ({ name }) => `queue '${name}'`,
    (queue, tenant) => {
      const typed = queue.type === 'quorum' || queue.type === 'stream' ? { 'x-queue-type': queue.type } : {};
      return ask(AMQP_QUEUE_DECLARE, { tenant, name: queue.name, ...declarationOf(queue), arguments: { ...typed, ...queue.arguments } });
    },
  );
  await each(
    'bindings',
    all.bindings.filter(
      ({ source, destination, destination_type: kind }) => source !== '' && !(kind === 'queue' && isServerNamed(destination)),
    ),
    ({ source, destination }) => `binding from '${source}' to '${destination}'`,
    ({ source, destination, destination_type: destinationKind, routing_key: routingKey, arguments: table }, tenant) =>
      ask(AMQP_BINDING_ADD, { tenant, source, destination, destinationKind, routingKey, arguments: table }),
  );
  return vhost === null ? { ...report, leftOpen: await vhostsLeftOpen(ask, all) } : report;
}

async function importKind(ask: Ask, kind: string, steps: readonly AccessEntry[], report: ImportReport): Promise<void> {
  const importOne = async ({ what, put }: AccessEntry): Promise<void> => {
    try {
      await put(ask);
      report.imported[kind] = (report.imported[kind] ?? 0) + 1;
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && OF_ONE_ENTRY.has(error.code))) throw error;
      // The detail stands in parentheses. An error that came over the control socket has a cure behind it.
      const why = /\((.*?)\)(?:\. [A-Z]|$)/s.exec(error.message)?.[1] ?? error.message;
      (why.startsWith('inequivalent arg') ? report.kept : report.failed).push(`${what}: ${why}`);
    }
  };
  for (let at = 0; at < steps.length; at += IN_FLIGHT_MAX) {
    await nextTurn(); // An entry may be refused without any wait.
    await Promise.all(steps.slice(at, at + IN_FLIGHT_MAX).map(importOne));
  }
}

async function importParameter(ask: Ask, { component, name, value }: Definitions['parameters'][number], tenant: string): Promise<void> {
  if (component === VHOST_LIMITS_COMPONENT) return await importVhostLimits(ask, vhostOfTenant(tenant), value);
  if (component !== OPERATOR_POLICY) throw new BrokerError('RMQ-1031', `(the component ${component} is not supported)`);
  const { data, error } = POLICY_BODY.safeParse(value);
  if (error !== undefined) throw new BrokerError('RMQ-1036', `(${faultsOf(error)})`);
  await ask(AMQP_POLICY_PUT, { tenant, name, isOperator: true, ...policyOf(data) });
}
