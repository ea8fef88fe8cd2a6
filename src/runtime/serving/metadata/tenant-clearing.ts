import { setImmediate as nextTurn } from 'node:timers/promises';
import { BrokerError } from '../../../base/errors.js';
import { finishInTurns, type Task } from '../../../base/task.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import type { Command } from '../../../metadata/catalogue/commands.js';
import { RECORDS_MAX } from '../../../metadata/catalogue/limits.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import type { Propose } from '../../cluster/formation/ports.js';
import { batchesOf, EVERYBODY, visitorPermissions } from './tenant-batches.js';

/*
  The command `clear-tenant` deletes all that a tenant has in one turn, on every thread of every node. So most of what a large tenant has for
  each of its users is deleted before it, a page at a time (tenant-batches.ts). That can lift a restriction, and the deletion may be interrupted.
  So the tenant is first closed with bans, which `clear-tenant` deletes with the rest.
*/

/** A tenant with at most this many users, rules and similar records is deleted atomically. */
const AT_ONCE_MAX = 1000;
const COUNTED_KINDS = ['user', 'acl-rule', 'ban'] as const;

interface ClearingNode {
  readonly catalogue: CatalogueReader;
  readonly changeCatalogue: Propose;
}

interface Progress {
  /** The number of records that all steps have deleted so far. */
  readonly deleted: number;
}

/** A quick test. It counts the permissions of all tenants, because those that name this one as their vhost have no index. */
export function mayBeLargeTenant(catalogue: CatalogueReader, tenant: string): boolean {
  return ownRecordsOf(catalogue, tenant) + catalogue.count('permission') > AT_ONCE_MAX;
}

function ownRecordsOf(catalogue: CatalogueReader, tenant: string): number {
  return COUNTED_KINDS.reduce((sum, kind) => sum + catalogue.countIn(kind, tenant), 0);
}

function* isLargeTenant(catalogue: CatalogueReader, tenant: string): Task<boolean> {
  if (!mayBeLargeTenant(catalogue, tenant)) return false;
  let count = ownRecordsOf(catalogue, tenant);
  for (const permissions of visitorPermissions(catalogue, tenant)) {
    count += permissions.length;
    if (count > AT_ONCE_MAX) break;
    yield;
  }
  return count > AT_ONCE_MAX;
}

/**
 * Deletes most records of a large tenant in steps, and then calls `clear`, which must propose `clear-tenant`. The steps are left out if that
 * command is going to be refused, or if the tenant cannot be closed.
 * @throws BrokerError RMQ-1031 if a step is refused.
 */
export async function* clearTenant(
  node: ClearingNode,
  tenant: string,
  expected: number | null,
  deletedBefore: number,
  clear: () => Promise<void>,
): AsyncGenerator<Progress, Progress, void> {
  const { catalogue } = node;
  let deleted = deletedBefore;
  const hasRoomForBans = catalogue.count('ban') + EVERYBODY.length <= RECORDS_MAX.ban;
  if (hasRoomForBans && canClear(catalogue, tenant, expected) && (await finishInTurns(isLargeTenant(catalogue, tenant)))) {
    const ban = { tenant, untilMs: 0, reason: 'the tenant is being deleted', by: 'tenant delete' };
    const bans = EVERYBODY.map((key): Command => ({ kind: 'put-ban', value: { ...key, ...ban }, expected: null }));
    for (const commands of batchesOf(catalogue, tenant)) {
      if (!canClear(catalogue, tenant, expected)) break;
      // An operator may have lifted the bans while the deletion was paused.
      if (EVERYBODY.some((key) => catalogue.get('ban', { tenant, ...key })?.untilMs !== 0)) await applyAll(node, tenant, bans);
      deleted += await applyAll(node, tenant, commands);
      await nextTurn();
      yield { deleted };
    }
  }
  await clear();
  return { deleted };
}

/** @returns the number of records that were deleted. */
async function applyAll(node: ClearingNode, tenant: string, commands: readonly Command[]): Promise<number> {
  const outcomes = commands.length === 0 ? [] : await node.changeCatalogue(commands);
  for (const outcome of outcomes)
    if (!outcome.isOk && outcome.code !== 'not-found') throw new BrokerError('RMQ-1031', `(tenant "${tenant}": ${outcome.detail})`);
  return outcomes.filter(({ isOk }, at) => isOk && commands[at].kind.startsWith('delete-')).length;
}

function canClear(catalogue: CatalogueReader, name: string, expected: number | null): boolean {
  const tenant = catalogue.get('tenant', { name });
  const hasRoom = catalogue.count('deleted-stream') + catalogue.countIn('stream', name) <= RECORDS_MAX['deleted-stream'];
  return tenant !== null && name !== DEFAULT_TENANT && (expected === null || expected === tenant.revision) && hasRoom;
}
