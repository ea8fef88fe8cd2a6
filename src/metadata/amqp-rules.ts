import { AMQP_ACTIONS } from '../base/access-actions.js';
import { AMQP_KINDS } from './catalogue/amqp-resources.js';
import type { Command } from './catalogue/commands.js';
import { RECORDS_MAX } from './catalogue/limits.js';
import type { AclRuleValue } from './catalogue/resources.js';
import type { CatalogueReader } from './ports.js';

/* The records of the catalogue that versions before AMQP cannot read. A node that meets one of them stops. */

export function isAmqpCommand(command: Command): boolean {
  if (command.kind === 'put-acl-rule') return isAmqpRule(command.value);
  return AMQP_KINDS.some((kind) => command.kind === `put-${kind}` || command.kind === `delete-${kind}`);
}

export function hasAmqpRecords(reader: CatalogueReader): boolean {
  return AMQP_KINDS.some((kind) => reader.count(kind) > 0) || reader.list('acl-rule', { limit: RECORDS_MAX['acl-rule'] }).some(isAmqpRule);
}

function isAmqpRule({ actions }: AclRuleValue): boolean {
  return actions.some((action) => action in AMQP_ACTIONS);
}
