import { firstRuleText } from '../../../admin/questions/first-and-last.js';
import type { AclRule } from '../../../admin/questions/mqtt-access.js';
import { FIRST_RULE_TEST } from '../../../admin/questions/mqtt-access-test.js';
import { RULE_DELETE_TEST, RULE_PUT_TEST, type RuleTestAnswer } from '../../../admin/questions/rule-tests.js';
import { thingOf } from '../../../base/access-actions.js';
import { EXIT } from '../../command-line.js';
import { RemoteError } from '../../control-client.js';
import { tableText } from '../answer-text.js';
import { counted, json, numberText } from '../columns.js';
import { warnOfSilence } from '../node-client.js';
import { giveTimeToStop, offer } from '../terminal.js';
import type { RunCall } from '../verb.js';

/* What robust-ctl says before an access rule changes: which connected clients it would cut off. */

const CLIENTS_SHOWN = 10;

export function previewPut({ node }: RunCall, { principal, actions, qos, ...rule }: AclRule, allowRest?: boolean): Promise<RuleTestAnswer> {
  const flat = { principalKind: principal.kind, principal: principal.value, actions: actions.join(','), qos: [...new Set(qos)].join(',') };
  return node.put(RULE_PUT_TEST, { ...rule, ...flat, allowRest, limit: CLIENTS_SHOWN });
}

export function previewDelete({ node }: RunCall, name: string, tenant: string): Promise<RuleTestAnswer> {
  return node.put(RULE_DELETE_TEST, { name, tenant, limit: CLIENTS_SHOWN });
}

/** The output of `--dry-run`. */
export async function showPreview({ form, terminal }: RunCall, preview: RuleTestAnswer): Promise<number> {
  const notes = [
    ...(preview.isFirst ? ['This would be the first rule of its kind, so everything that no rule allows would be denied.\n'] : []),
    ...(preview.isLast ? ['This is the last rule of its kind. A closing rule takes its place, unless it is one itself.\n'] : []),
  ];
  await terminal.out(form === 'json' ? json(preview) : `${notes.join('')}${impactText(preview)}${queuesText(preview)}`);
  return warnOfSilence(terminal, preview) ? EXIT.failure : EXIT.ok;
}

/** Returns the clients that a change would cut off, or an empty text. A preview that fails never prevents the change, which reports its own errors. */
export async function warningOf(preview: Promise<RuleTestAnswer>): Promise<string> {
  try {
    const answer = await preview;
    return (answer.affected === 0 ? '' : impactText(answer)) + queuesText(answer);
  } catch (error) {
    if (!(error instanceof RemoteError)) throw error;
    return error.code === 'RMQ-1024' ? 'The effect on connected clients is unknown, because a shard did not answer.\n' : '';
  }
}

/**
 * Warns before a rule that is the first of its kind or cuts off connected clients. A script is warned but never held up.
 * @returns whether the operator wants all other topics to stay allowed.
 */
export async function warnOfRule(call: RunCall, rule: AclRule): Promise<boolean> {
  const { node, terminal } = call;
  const preview = previewPut(call, rule);
  const impact = await warningOf(preview);
  const rest = (await preview.catch(() => null))?.rest; // `warningOf` has dealt with a failure.
  const text = firstRuleText(rule, (rest?.amqpRules.length ?? 0) > 0);
  const { isFirst, clients } = await node.put(FIRST_RULE_TEST, { tenant: rule.tenant, action: rule.actions[0] });
  const warnsOfFirst = isFirst && text !== '';
  const applies = `This applies to ${counted(clients, 'connected client')}`;
  if (!terminal.isInteractive) {
    if (isFirst && firstRuleText(rule, false) !== '' && clients > 0)
      terminal.err(`Warning: the first rule of its kind denies everything that it does not allow. ${applies}.\n`);
    if (impact !== '') terminal.err(`Warning: ${impact}`);
    return false;
  }
  const warning = `${warnsOfFirst ? `${text}. ${applies}.\n` : ''}${impact}`.trimEnd();
  if (warnsOfFirst && thingOf(rule.actions) === 'topic')
    return await offer(
      terminal,
      warning,
      (rest?.amqpRules.length ?? 0) > 0 ? 'Allow all other topics, queues and exchanges now?' : 'Allow all other topics now?',
    );
  if (warning !== '') await giveTimeToStop(terminal, warning);
  return false;
}

export function impactText({ affected, connected, idle, byProtocol, items }: RuleTestAnswer): string {
  const unknown = idle === 0 ? '' : `The effect on ${counted(idle, 'idle client')} is unknown.\n`;
  if (affected === 0) return `This change cuts off none of the ${counted(connected, 'connected client')}.\n${unknown}`;
  const protocols = Object.entries(byProtocol).map(([protocol, count]) => `${protocol} ${numberText(count)}`);
  const table = tableText(items, [
    'clientId',
    'protocol',
    'user',
    'address',
    ['DENIED', ({ losses }) => losses.map(({ action, name, isPartial }) => `${action} ${name}${isPartial ? ' (in part)' : ''}`).join(', ')],
  ]);
  const more = affected > items.length ? `and ${numberText(affected - items.length)} more\n` : '';
  return `This change cuts off ${numberText(affected)} of ${counted(connected, 'connected client')} (${protocols.join(', ')}):\n${table}${more}${unknown}`;
}

export function queuesText({ queues: { affected, items } }: RuleTestAnswer): string {
  if (affected === 0) return '';
  const table = tableText(items, ['queue', 'filter', ['DECLARED BY', 'users']]);
  const more = affected > items.length ? `and ${numberText(affected - items.length)} more\n` : '';
  const advice = 'To prevent that, first declare each queue again as a user who keeps the right to subscribe.\n';
  return `This change keeps MQTT messages from ${counted(affected, 'AMQP queue')}:\n${table}${more}${advice}`;
}
