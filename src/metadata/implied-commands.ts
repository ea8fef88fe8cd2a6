import { isClosingRule, thingOf } from '../base/access-actions.js';
import { closingRuleFor } from '../base/closing-rule.js';
import type { Command } from './catalogue/commands.js';
import type { ResourceRecord } from './catalogue/resources.js';
import { catchAllCommand } from './catch-all-streams.js';
import { hasFeature } from './feature-level.js';
import type { CatalogueReader } from './ports.js';

/**
 * Returns the commands of an operator or a client with those that must share their entry: a new tenant is followed by its catch-all
 * stream, and the entry ends with a closing rule for each kind of resource that may lose its last rule.
 */
export function withImpliedCommands(reader: CatalogueReader, commands: readonly Command[]): readonly Command[] {
  const closings = new Map<string, Command>();
  const withStreams = commands.flatMap((command) => {
    const removed = removedRuleOf(reader, command);
    if (removed !== null && !isClosingRule(removed) && hasFeature(reader, 'closing-rules'))
      closings.set(`${thingOf(removed.actions)} ${removed.tenant}`, { kind: 'put-closing-rule', value: closingRuleFor(removed) });
    const stream = command.kind === 'put-tenant' ? catchAllCommand(reader, command.value.name) : null;
    return stream === null ? [command] : [command, stream];
  });
  return [...withStreams, ...closings.values()];
}

/** The rule that a command deletes, or replaces with one about another kind of resource. */
function removedRuleOf(reader: CatalogueReader, command: Command): ResourceRecord<'acl-rule'> | null {
  if (command.kind === 'delete-acl-rule') return reader.get('acl-rule', command.key);
  if (command.kind !== 'put-acl-rule') return null;
  const replaced = reader.get('acl-rule', command.value);
  return replaced !== null && thingOf(replaced.actions) !== thingOf(command.value.actions) ? replaced : null;
}
