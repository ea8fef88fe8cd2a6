import { isClosingRule, thingOf } from '../../../base/access-actions.js';
import { closingRuleFor } from '../../../base/closing-rule.js';
import type { CatalogueCommand, StoredAclRule } from '../../../metadata/ports.js';

/*
  In Kafka, removing an ACL gives nobody more rights. Here a kind of resource without rules is open, and so is a stream that no rule names
  to MQTT clients. So each deleted ACL leaves a closing rule, which allows nothing and keeps both closed until an operator deletes it.

  It is written even if other rules remain, because another request may be deleting those at the same time.
*/

/** The closing rules that take the place of deleted rules, each once. */
export function closingRulesFor(deleted: readonly StoredAclRule[]): readonly StoredAclRule[] {
  return [...new Map(deleted.map(closingRuleFor).map((rule) => [rule.name, rule])).values()];
}

/**
 * Deletes older closing rules for single streams that do not exist, so that they do not pile up as topics come and go.
 * @param written the names of the closing rules that were just written: one of them must keep the streams closed.
 */
export function obsoleteClosingRules(
  rules: readonly (StoredAclRule & { readonly revision: number })[],
  written: ReadonlySet<string>,
  streamExists: (name: string) => boolean,
): readonly CatalogueCommand[] {
  return rules
    .filter((rule) => isClosingRule(rule) && thingOf(rule.actions) === 'stream' && !written.has(rule.name))
    .filter(({ filter }) => !filter.endsWith('*') && !streamExists(filter))
    .map(({ tenant, name, revision }) => ({ kind: 'delete-acl-rule', key: { tenant, name }, expected: revision }));
}
