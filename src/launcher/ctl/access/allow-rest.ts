import { ACL_RULES, type AclRule } from '../../../admin/questions/mqtt-access.js';
import type { RestRule, RuleTestAnswer } from '../../../admin/questions/rule-tests.js';
import { thingOf } from '../../../base/access-actions.js';
import { EXIT } from '../../command-line.js';
import { json } from '../columns.js';
import { warnOfSilence } from '../node-client.js';
import { confirm } from '../terminal.js';
import type { RunCall } from '../verb.js';
import { impactText, previewPut, queuesText } from './rule-preview.js';

/* `acl add --allow-rest`. The broker decides which rules keep the rest open. */

/** The output of `--allow-rest --dry-run`. */
export async function showRestPreview(call: RunCall, rule: AclRule): Promise<number> {
  const preview = await previewWithRest(call, rule);
  const added = rulesOf(preview).map(
    ({ name, actions }) => `The rule "${name}" would allow all other ${thingOf(actions)}s to all clients.\n`,
  );
  const text = added.join('') + notesText(preview) + impactText(preview) + queuesText(preview);
  await call.terminal.out(call.form === 'json' ? json(preview) : text);
  return warnOfSilence(call.terminal, preview) ? EXIT.failure : EXIT.ok;
}

/** Call it before the rule itself is saved, so that no client is locked out in between. An invalid rule fails here, and opens nothing. */
export async function allowTheRest(call: RunCall, rule: AclRule, isConfirmed: boolean): Promise<void> {
  const { node, terminal } = call;
  const preview = await previewWithRest(call, rule);
  if (!isConfirmed)
    terminal.err(notesText(preview) + (preview.affected > 0 ? `Warning: ${impactText(preview)}` : '') + queuesText(preview));
  if (preview.rest?.widensAccess === true) await confirm(terminal, isConfirmed, 'Allow the rest anyway?');
  for (const rest of rulesOf(preview)) {
    const { text } = await node.put(ACL_RULES.put, { ...rest, expected: null });
    terminal.err(`${text}\n`);
  }
}

/** Returns a preview whose effect is that of all the rules together. */
async function previewWithRest(call: RunCall, rule: AclRule): Promise<RuleTestAnswer> {
  const preview = await previewPut(call, rule, true);
  const { affected, byProtocol, items, queues } = preview.rest ?? preview;
  return { ...preview, affected, byProtocol, items, queues };
}

/** AMQP's rules come first, because the other one would close queues and exchanges. */
function rulesOf({ rest }: RuleTestAnswer): readonly RestRule[] {
  return rest === null ? [] : [...rest.amqpRules, rest.rule];
}

function notesText({ rest, isFirst }: RuleTestAnswer): string {
  if (rest === null) return '';
  const thing = thingOf(rest.rule.actions);
  if (rest.widensAccess) return `Warning: "${rest.rule.name}" also opens ${thing}s that other rules keep closed now.\n`;
  if (!isFirst || thing !== 'topic') return '';
  return 'Clients will need a rule of their own to read $SYS topics, and to change or delete streams and consumer groups.\n';
}
