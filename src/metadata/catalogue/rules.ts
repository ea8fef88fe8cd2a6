import { forgetUser } from './apply-amqp.js';
import { beginAnew, changeCluster, changeNode, initialiseCluster, registerNode, removeNode, retireNode } from './apply-nodes.js';
import { commitOffsets, deleteGroup } from './apply-offsets.js';
import { placeGroup, putShape, unplaceGroup } from './apply-placement.js';
import { deletePlain, putAccess, putClosingRule, putPlain } from './apply-plain.js';
import { configureSchemas, deleteSchema, putSchema, registerSchema, retireSchemas } from './apply-schemas.js';
import { changeStream, createStream, deleteStream, importStreams } from './apply-streams.js';
import { clearTenant, deleteTenant, putTenant } from './apply-tenants.js';
import type { Command, CommandKind, CommandOutcome } from './commands.js';
import type { Edit } from './edit.js';

type Rule<K extends CommandKind> = (edit: Edit, command: Command<K>) => CommandOutcome;

const RULES: { readonly [K in CommandKind]: Rule<K> } = {
  'initialise-cluster': initialiseCluster,
  'change-cluster': changeCluster,
  'register-node': registerNode,
  'change-node': changeNode,
  'remove-node': removeNode,
  'retire-node': retireNode,
  'begin-anew': beginAnew,
  'put-tenant': putTenant,
  'delete-tenant': deleteTenant,
  'clear-tenant': clearTenant,
  'create-stream': createStream,
  'change-stream': changeStream,
  'delete-stream': deleteStream,
  'put-shape': putShape,
  'place-group': placeGroup,
  'unplace-group': unplaceGroup,
  'commit-offsets': commitOffsets,
  'delete-group': deleteGroup,
  'put-schema': putSchema,
  'delete-schema': deleteSchema,
  'register-schema': registerSchema,
  'retire-schemas': retireSchemas,
  'configure-schemas': configureSchemas,
  import: importStreams,
  'put-user': (edit, { value, expected }) => putPlain(edit, 'user', value, expected),
  'delete-user': (edit, { key, expected }) => deletePlain(edit, 'user', key, expected, forgetUser),
  'put-acl-rule': (edit, { value, expected }) => putPlain(edit, 'acl-rule', value, expected),
  'delete-acl-rule': (edit, { key, expected }) => deletePlain(edit, 'acl-rule', key, expected),
  'put-closing-rule': putClosingRule,
  'put-access': putAccess,
  'put-ban': (edit, { value, expected }) => putPlain(edit, 'ban', value, expected),
  'delete-ban': (edit, { key, expected }) => deletePlain(edit, 'ban', key, expected),
  'put-retained-settings': (edit, { value, expected }) => putPlain(edit, 'retained-settings', value, expected),
  'delete-retained-settings': (edit, { key, expected }) => deletePlain(edit, 'retained-settings', key, expected),
  'put-auto-subscription': (edit, { value, expected }) => putPlain(edit, 'auto-subscription', value, expected),
  'delete-auto-subscription': (edit, { key, expected }) => deletePlain(edit, 'auto-subscription', key, expected),
  'put-topic-rewrite': (edit, { value, expected }) => putPlain(edit, 'topic-rewrite', value, expected),
  'delete-topic-rewrite': (edit, { key, expected }) => deletePlain(edit, 'topic-rewrite', key, expected),
  'put-connector': (edit, { value, expected }) => putPlain(edit, 'connector', value, expected),
  'delete-connector': (edit, { key, expected }) => deletePlain(edit, 'connector', key, expected),
  'put-rule': (edit, { value, expected }) => putPlain(edit, 'rule', value, expected),
  'delete-rule': (edit, { key, expected }) => deletePlain(edit, 'rule', key, expected),
  'put-secret': (edit, { value, expected }) => putPlain(edit, 'secret', value, expected),
  'delete-secret': (edit, { key, expected }) => deletePlain(edit, 'secret', key, expected),
  'put-setting': (edit, { value, expected }) => putPlain(edit, 'setting', value, expected),
  'delete-setting': (edit, { key, expected }) => deletePlain(edit, 'setting', key, expected),
  'put-client-quota': (edit, { value, expected }) => putPlain(edit, 'client-quota', value, expected),
  'delete-client-quota': (edit, { key, expected }) => deletePlain(edit, 'client-quota', key, expected),
  'put-operator': (edit, { value, expected }) => putPlain(edit, 'operator', value, expected),
  'delete-operator': (edit, { key, expected }) => deletePlain(edit, 'operator', key, expected),
  'put-api-token': (edit, { value, expected }) => putPlain(edit, 'api-token', value, expected),
  'delete-api-token': (edit, { key, expected }) => deletePlain(edit, 'api-token', key, expected),
  'put-vhost': (edit, { value, expected }) => putPlain(edit, 'vhost', value, expected),
  'delete-vhost': (edit, { key, expected }) => deletePlain(edit, 'vhost', key, expected),
  'put-amqp-user': (edit, { value, expected }) => putPlain(edit, 'amqp-user', value, expected),
  'delete-amqp-user': (edit, { key, expected }) => deletePlain(edit, 'amqp-user', key, expected),
  'put-permission': (edit, { value, expected }) => putPlain(edit, 'permission', value, expected),
  'delete-permission': (edit, { key, expected }) => deletePlain(edit, 'permission', key, expected),
};

export function applyCommand<K extends CommandKind>(edit: Edit, kind: K, command: Command<K>): CommandOutcome {
  return RULES[kind](edit, command);
}
