import type { NamedAction } from '../../../base/access-actions.js';
import { assert } from '../../../base/assert.js';
import { sessionKey } from '../../../base/tenant-names.js';
import { homeOf } from '../../../broker/core/leadership/ports.js';
import type { RequestKind } from '../../../broker/core/peers/ports.js';
import type { ShardContext } from '../../../broker/topics/context.js';
import { type NameUse, nameUseOf } from '../../../broker/topics/groups/ports.js';
import { mayManage, mayUseGroup, mayUseTransaction, overrulesOwner } from '../../../broker/topics/streams/rights.js';
import { type Outcome, refusal } from '../answers/topic-changes.js';
import type { Client } from '../client.js';
import { ERROR } from '../error-codes.js';
import type { TransactionCoordinator } from '../transactions/coordinator.js';

/* The rules, and then the owner of a consumer group or transactional id. Only the leader of the name's home knows the owner. */

export const ADMIT_TO_GROUP: RequestKind<readonly [key: string, use: NameUse], boolean> = {
  name: 'admit-to-group',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};

export const OTHER_OWNER: Outcome = refusal(
  ERROR.groupAuthorizationFailed,
  'the group belongs to another user; sharing it needs a rule for use-group',
);

export function admitToGroup(broker: ShardContext, client: Client, groupId: string, intent: NameUse['intent']): boolean {
  const action = intent === 'manages' ? 'delete-group' : 'use-group';
  if (!(action === 'use-group' ? mayUseGroup(broker, client, groupId) : mayManage(broker, client, action, groupId))) return false;
  return broker.consumerGroups?.admit(sessionKey(client.tenantName, groupId), useOf(broker, client, action, groupId, intent)) === true;
}

/** Checks only the owner, from any shard. `done` gets null if the group's lane is down. */
export function askGroupHome(broker: ShardContext, client: Client, groupId: string, done: (isAdmitted: boolean | null) => void): void {
  const key = sessionKey(client.tenantName, groupId);
  if (!broker.features.has('name-owners')) done(true);
  else broker.peers.ask(ADMIT_TO_GROUP, homeOf(broker.journal, key), [key, useOf(broker, client, 'use-group', groupId, 'uses')], done);
}

/** @param intent `uses` for InitProducerId, which an administrator also sends to fence a producer. */
export function admitToTransaction(
  broker: ShardContext,
  coordinator: TransactionCoordinator,
  client: Client,
  id: string,
  intent: NameUse['intent'] = 'joins',
): boolean {
  if (!mayUseTransaction(broker, client, id)) return false;
  const { tenantName } = client;
  return coordinator.homeOf(tenantName, id).owners.admit(sessionKey(tenantName, id), useOf(broker, client, 'use-transaction', id, intent));
}

export function useOf(broker: ShardContext, client: Client, action: NamedAction, name: string, intent: NameUse['intent']): NameUse {
  assert(client.identity !== null, 'a client has logged in before it uses a name');
  return nameUseOf(client.identity, action, intent, overrulesOwner(broker, client, action, name));
}
