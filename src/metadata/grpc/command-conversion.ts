import type { Command, CommandEnvelope } from '../catalogue/commands.js';
import { REQUEST_ID_BYTES } from '../catalogue/commands.js';
import type { ResourceKey } from '../catalogue/resources.js';
import { isReservedSetting } from '../cluster-records.js';
import type { CatalogueReader } from '../ports.js';
import { invalidRequest } from './error-status.js';
import type { Key, Resource } from './generated/robustmq/v1/resources.js';
import { keyFromWire } from './key-conversion.js';
import { resourceFromWire } from './resource-conversion.js';

/*
  What clients may ask for, as commands of the catalogue. Nodes register by Cluster.Join, and tell their own shape; nobody else does it for
  them.
*/

/** @throws CallFailure */
export function putFromWire(resource: Resource | undefined, expectedRevision: number | undefined): Command {
  const expected = expectedRevision ?? null;
  const given = resourceFromWire(resource);
  switch (given.kind) {
    case 'tenant':
      return { kind: 'put-tenant', value: given.value, expected };
    case 'user':
      return { kind: 'put-user', value: given.value, expected };
    case 'acl-rule':
      return { kind: 'put-acl-rule', value: given.value, expected };
    case 'ban':
      return { kind: 'put-ban', value: given.value, expected };
    case 'retained-settings':
      return { kind: 'put-retained-settings', value: given.value, expected };
    case 'auto-subscription':
      return { kind: 'put-auto-subscription', value: given.value, expected };
    case 'topic-rewrite':
      return { kind: 'put-topic-rewrite', value: given.value, expected };
    case 'connector':
      return { kind: 'put-connector', value: given.value, expected };
    case 'rule':
      return { kind: 'put-rule', value: given.value, expected };
    case 'setting':
      refuseReserved(given.value);
      return { kind: 'put-setting', value: given.value, expected };
    case 'client-quota':
      return { kind: 'put-client-quota', value: given.value, expected };
    case 'operator':
      return { kind: 'put-operator', value: given.value, expected };
    case 'api-token':
      return { kind: 'put-api-token', value: given.value, expected };
    case 'vhost':
      return { kind: 'put-vhost', value: given.value, expected };
    case 'amqp-user':
      return { kind: 'put-amqp-user', value: given.value, expected };
    case 'permission':
      return { kind: 'put-permission', value: given.value, expected };
    case 'placement':
      return { kind: 'place-group', value: given.value, expected };
    case 'cluster':
      return { kind: 'change-cluster', name: given.value.name, tokenHash: given.value.tokenHash, expected };
    case 'schema':
      return { kind: 'put-schema', schema: given.value, expected };
    case 'stream':
      if (expected === 0) return { kind: 'create-stream', stream: { ...given.value, origin: 'command' } };
      return { kind: 'change-stream', stream: given.value, expected };
    default:
      throw invalidRequest(`a resource of the kind ${given.kind} cannot be put`);
  }
}

/** @throws CallFailure */
export function deleteFromWire(message: Key | undefined, expectedRevision: number | undefined, isWithEverything = false): Command {
  const expected = expectedRevision ?? null;
  const given = keyFromWire(message);
  switch (given.kind) {
    case 'tenant':
      return { kind: isWithEverything ? 'clear-tenant' : 'delete-tenant', key: given.key, expected };
    case 'user':
      return { kind: 'delete-user', key: given.key, expected };
    case 'acl-rule':
      return { kind: 'delete-acl-rule', key: given.key, expected };
    case 'ban':
      return { kind: 'delete-ban', key: given.key, expected };
    case 'retained-settings':
      return { kind: 'delete-retained-settings', key: given.key, expected };
    case 'auto-subscription':
      return { kind: 'delete-auto-subscription', key: given.key, expected };
    case 'topic-rewrite':
      return { kind: 'delete-topic-rewrite', key: given.key, expected };
    case 'connector':
      return { kind: 'delete-connector', key: given.key, expected };
    case 'rule':
      return { kind: 'delete-rule', key: given.key, expected };
    case 'setting':
      refuseReserved(given.key);
      return { kind: 'delete-setting', key: given.key, expected };
    case 'client-quota':
      return { kind: 'delete-client-quota', key: given.key, expected };
    case 'operator':
      return { kind: 'delete-operator', key: given.key, expected };
    case 'api-token':
      return { kind: 'delete-api-token', key: given.key, expected };
    case 'vhost':
      return { kind: 'delete-vhost', key: given.key, expected };
    case 'amqp-user':
      return { kind: 'delete-amqp-user', key: given.key, expected };
    case 'permission':
      return { kind: 'delete-permission', key: given.key, expected };
    case 'stream':
      return { kind: 'delete-stream', key: given.key, expected };
    case 'placement':
      return { kind: 'unplace-group', key: given.key, expected };
    case 'group':
      return { kind: 'delete-group', key: given.key, expected };
    case 'schema':
      return { kind: 'delete-schema', key: given.key, expected };
    default:
      throw invalidRequest(`a resource of the kind ${given.kind} cannot be deleted`);
  }
}

/** @throws CallFailure */
function refuseReserved(setting: ResourceKey<'setting'>): void {
  if (isReservedSetting(setting)) throw invalidRequest(`the setting ${setting.key} is written only by the nodes of the cluster`);
}

/** @param requestId empty: it is applied each time. @throws CallFailure */
export function envelopeOf(command: Command, requestId: Uint8Array): CommandEnvelope {
  if (requestId.length === 0) return { command, requestId: null };
  if (requestId.length !== REQUEST_ID_BYTES) throw invalidRequest('a request id must be empty or have 16 bytes');
  return { command, requestId };
}

/** Completes a put with the fields that gRPC's message lacks, so that it does not erase them. */
export function keepingStoredFields(command: Command, given: Resource | undefined, reader: CatalogueReader): Command {
  return keepingOldPassword(keepingRoles(command, given, reader), reader);
}

/** A program that does not know roles must not remove them. The expected revision keeps a stale copy from restoring a revoked role. */
function keepingRoles(command: Command, given: Resource | undefined, reader: CatalogueReader): Command {
  if (command.kind !== 'put-user' || given?.resource?.$case !== 'user' || given.resource.value.roles !== undefined) return command;
  const known = reader.get('user', command.value);
  if (known?.roles === undefined) return command;
  return { ...command, value: { ...command.value, roles: known.roles }, expected: command.expected ?? known.revision };
}

/** A put that leaves the password as it is keeps the old password too. */
function keepingOldPassword(command: Command, reader: CatalogueReader): Command {
  if (command.kind !== 'put-user') return command;
  const known = reader.get('user', command.value);
  if (known?.oldPassword === undefined || known.passwordHash !== command.value.passwordHash) return command;
  return { ...command, value: { ...command.value, oldPassword: known.oldPassword }, expected: command.expected ?? known.revision };
}
