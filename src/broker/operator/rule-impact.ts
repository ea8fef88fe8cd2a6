import type { AccessRule, Rights, RuleChanges } from '../../auth/ports.js';
import { TopicConnection } from '../topics/clients/topic-connection.js';
import type { ShardContext } from '../topics/context.js';
import { type ConnectionUse, usesOf, verdictOn } from './connection-uses.js';
import { ANY_CLIENT, type ClientConnection, clientKeyOf, forEachConnection } from './matching-connections.js';
import type { AffectedClient, LostUse, QueueImpact } from './ports.js';
import { predictQueueImpact } from './queue-impact.js';

/*
  Predicts what a change of access rules does to the connected clients. The rights of each client are compiled twice, with the present
  rules and with the changed ones, and compared on everything that the client has been seen to do.
*/

/** Lost uses that are named for one client. */
const LOSSES_MAX = 3;
/** Affected clients without a session whose keys one shard sends, so that main counts each once. */
const KEYS_MAX = 20_000;

export interface RuleImpactAsk {
  readonly tenant: string;
  readonly deleted: readonly string[];
  readonly written: readonly (readonly [name: string, rule: AccessRule])[];
  /** Affected clients that are described. */
  readonly limit: number;
}

/** Clients of one shard. Those without a session may be on other shards too, so they are named instead of counted. */
export interface ClientCount {
  /** Counts by protocol. */
  readonly withSession: Record<string, number>;
  readonly keys: Set<string>;
}

export interface RuleImpact {
  readonly connected: ClientCount;
  /** Clients that do something that the change would deny. */
  readonly affected: ClientCount;
  /** Clients to which rules apply, and which have not yet done anything that rules are about. */
  readonly idle: ClientCount;
  /** The first affected clients of each protocol. */
  readonly examples: readonly (readonly [key: string, client: AffectedClient])[];
  /** Keys of the clients without a session that have done something here: they are not idle, whatever other shards say. */
  readonly active: Set<string>;
  readonly queues: QueueImpact;
}

async function predictRuleImpact(context: ShardContext, { tenant, deleted, written, limit }: RuleImpactAsk): Promise<RuleImpact> {
  const changes: RuleChanges = { deleted, written };
  const compileChanged = context.rights.preview(tenant, changes);
  const impact = { connected: emptyCount(), affected: emptyCount(), idle: emptyCount(), active: new Set<string>() };
  const examples: (readonly [string, AffectedClient])[] = [];
  const examplesOf = new Map<string, number>();
  await forEachConnection(context, ANY_CLIENT, (client) => {
    const { connection, identity, clientId } = client;
    if (identity.tenant !== tenant) return;
    count(impact.connected, client);
    if (identity.isSuperuser) return;
    const uses = usesWithWill(context, client);
    if (uses.length === 0) count(impact.idle, client);
    else if (connection.session === null && impact.active.size < KEYS_MAX) impact.active.add(clientKeyOf(client));
    const losses = uses.length === 0 ? [] : lossesOf(context, client, uses, compileChanged(identity));
    if (losses.length === 0) return;
    count(impact.affected, client);
    const { protocol } = connection;
    const described = examplesOf.get(protocol) ?? 0;
    if (described >= limit) return;
    examplesOf.set(protocol, described + 1);
    examples.push([clientKeyOf(client), { clientId, protocol, tenant, user: identity.user, address: identity.address, losses }]);
  });
  return { ...impact, examples, queues: await predictQueueImpact(context, tenant, compileChanged, limit) };
}

function usesWithWill(context: ShardContext, { connection }: ClientConnection): ConnectionUse[] {
  const uses = usesOf(context, connection);
  const will = connection instanceof TopicConnection ? connection.will : null;
  if (will !== null) uses.push({ action: 'publish', name: will.topic, qos: will.qos, isRetained: will.retain });
  return uses;
}

function lossesOf(context: ShardContext, client: ClientConnection, uses: readonly ConnectionUse[], changed: Rights): LostUse[] {
  const present = context.rights.compile(client.identity);
  const losses: LostUse[] = [];
  for (const use of uses) {
    const after = verdictOn(context, client, changed, use);
    if (after === 'allow' || losses.some(({ action, name }) => action === use.action && name === use.name)) continue;
    const before = verdictOn(context, client, present, use);
    if (before === 'deny' || before === after) continue;
    if (losses.push({ action: use.action, name: use.name, isPartial: after === 'partly' }) === LOSSES_MAX) break;
  }
  return losses;
}

function emptyCount(): ClientCount {
  return { withSession: {}, keys: new Set() };
}

function count({ withSession, keys }: ClientCount, client: ClientConnection): void {
  const { session, protocol } = client.connection;
  if (session !== null) withSession[protocol] = (withSession[protocol] ?? 0) + 1;
  else if (keys.size < KEYS_MAX) keys.add(clientKeyOf(client));
}

export const RULE_IMPACT_QUERIES = [{ name: 'rule-impact', on: 'all', isRepeatable: true, run: predictRuleImpact }] as const;
