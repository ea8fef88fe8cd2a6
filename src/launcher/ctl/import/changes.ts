import { ACL_RULES, type AclRule, BANS, USER_DELETE, USER_LIST, USER_PUT } from '../../../admin/questions/mqtt-access.js';
import { TENANTS } from '../../../admin/questions/mqtt-rules.js';
import type { Page, Question } from '../../../admin/questions/question.js';
import type { ResourceListAsk } from '../../../admin/questions/resources.js';
import { thingOf } from '../../../base/access-actions.js';
import { BrokerError } from '../../../base/errors.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import { counted } from '../columns.js';
import { readList } from '../pages.js';
import type { RunCall } from '../verb.js';
import { inputError } from './input-files.js';
import { digestOfRule, type ImportPlan, keyOfBan, outlasts, ruleText } from './plan.js';

/* Compares a plan with the running broker, and makes the changes that are missing. */

/** Changes that may be made in any order. A step is finished before the next one begins. */
export type Step = readonly (() => Promise<unknown>)[];

const BROKER = 'this broker';
/** Changes that are sent together share a commit of the metadata log. */
const IN_FLIGHT_MAX = 32;

/** Adds findings to the plan. Restrictions come first and users last, so that an interrupted import grants no unintended access. */
export async function stepsOf(call: RunCall, plan: ImportPlan, mayReplace: boolean): Promise<Step[]> {
  await checkTenants(call, plan);
  const [oldUsers, newUsers] = await userSteps(call, plan, mayReplace);
  return [await banStep(call, plan, mayReplace), oldUsers, ...(await ruleSteps(call, plan, mayReplace)), newUsers];
}

export async function runSteps({ terminal }: RunCall, steps: readonly Step[]): Promise<void> {
  for (const step of steps)
    for (let at = 0; at < step.length; at += IN_FLIGHT_MAX) {
      stopIfInterrupted(terminal.signal);
      await Promise.all(step.slice(at, at + IN_FLIGHT_MAX).map((change) => change()));
    }
}

function stopIfInterrupted(signal: AbortSignal): void {
  if (signal.aborted) throw new BrokerError('RMQ-1015', '(interrupted)', { cure: 'Run the command again; that is safe' });
}

async function listAll<Row>(call: RunCall, question: Question<ResourceListAsk, Page<Row>>, tenant: string): Promise<readonly Row[]> {
  const { items } = await readList(call, question, { after: '', limit: Number.MAX_SAFE_INTEGER, tenant, prefix: '' });
  stopIfInterrupted(call.terminal.signal);
  return items;
}

async function checkTenants(call: RunCall, plan: ImportPlan): Promise<void> {
  const tenants = new Set([DEFAULT_TENANT, ...(await listAll(call, TENANTS.list, '')).map(({ name }) => name)]);
  if (!tenants.has(plan.tenant))
    throw inputError(BROKER, `tenant "${plan.tenant}" does not exist`, 'Create it with `robust-ctl tenant set`');
  if (tenants.size === 1) return;
  for (const name of plan.users.keys())
    if (name.includes('@') && tenants.has(name.split('@')[0]))
      plan.note('differs', BROKER, `user "${name}" begins with the name of a tenant, so it must log in as "${plan.tenant}@${name}"`);
}

async function userSteps(call: RunCall, plan: ImportPlan, mayReplace: boolean): Promise<[deleted: Step, written: Step]> {
  const { tenant, userComment: comment } = plan;
  const existing = new Map((await listAll(call, USER_LIST, tenant)).map((user) => [user.name, user]));
  const others = [...existing.values()].filter(({ name }) => !plan.users.has(name));
  const stale = others.filter((user) => user.comment === comment);
  for (const { name } of stale) noteOverwrite(plan, mayReplace, `user "${name}" of an earlier import is no longer in the files`, 'deleted');
  if (others.length > stale.length)
    plan.note('differs', BROKER, `${counted(others.length - stale.length, 'other user')} can log in too, under the imported rules`);
  let kept = 0;
  for (const { name, isSuperuser } of plan.users.values()) {
    const known = existing.get(name);
    if (known === undefined) continue;
    if (known.comment !== comment)
      noteOverwrite(plan, mayReplace, `user "${name}" exists and was not imported by this command`, 'replaced');
    else if (known.isSuperuser !== isSuperuser) noteOverwrite(plan, mayReplace, `user "${name}" has another superuser flag`, 'replaced');
    else kept += 1;
  }
  if (kept > 0 && !mayReplace)
    plan.note('differs', BROKER, `the passwords of ${counted(kept, 'user')} of an earlier import are kept; --replace updates them`);
  const written = [...plan.users.values()].filter(({ name }) => mayReplace || !existing.has(name));
  return [
    stale.map(
      ({ name, revision }) =>
        () =>
          call.node.put(USER_DELETE, { tenant, name, expected: revision }),
    ),
    written.map(
      (user) => () => call.node.put(USER_PUT, { ...user, tenant, comment, when: 'any', expected: existing.get(user.name)?.revision ?? 0 }),
    ),
  ];
}

async function ruleSteps(call: RunCall, plan: ImportPlan, mayReplace: boolean): Promise<Step[]> {
  const { tenant } = plan;
  const existing = new Map((await listAll(call, ACL_RULES.list, tenant)).map((rule) => [rule.name, rule]));
  const missing = new Map(plan.rules);
  const stale: AclRule[] = [];
  for (const [name, rule] of existing) {
    const wanted = plan.rules.get(name);
    const subject = `rule "${name}" (${ruleText(rule)})`;
    if (wanted !== undefined && digestOfRule(wanted) === digestOfRule(rule)) missing.delete(name);
    else if (wanted !== undefined) noteOverwrite(plan, mayReplace, `${subject} was changed after an earlier import`, 'replaced');
    else if (plan.isImportedRule(name)) {
      noteOverwrite(plan, mayReplace, `${subject} of an earlier import is no longer in the files`, 'deleted');
      stale.push(rule);
    } else if (['topic', 'stream'].includes(thingOf(rule.actions)))
      plan.note(rule.permission === 'allow' && plan.rules.size > 0 ? 'wider' : 'differs', BROKER, `the existing ${subject} also applies`);
  }
  const expectedOf = (name: string): number => existing.get(name)?.revision ?? 0;
  const put = (rule: AclRule) => () => call.node.put(ACL_RULES.put, { ...rule, expected: expectedOf(rule.name) });
  const remove =
    ({ name }: AclRule) =>
    () =>
      call.node.put(ACL_RULES.delete, { tenant, name, expected: expectedOf(name) });
  const allows = ({ permission }: AclRule): boolean => permission === 'allow';
  const denies = ({ permission }: AclRule): boolean => permission === 'deny';
  const added = [...missing.values()];
  return [added.filter(denies).map(put), stale.filter(allows).map(remove), added.filter(allows).map(put), stale.filter(denies).map(remove)];
}

/** An import never shortens or lifts a ban. */
async function banStep(call: RunCall, plan: ImportPlan, mayReplace: boolean): Promise<Step> {
  const existing = new Map((await listAll(call, BANS.list, plan.tenant)).map((ban) => [keyOfBan(ban), ban]));
  const missing = [...plan.bans].filter(([key, ban]) => !outlasts(existing.get(key), ban));
  for (const [key] of missing)
    if (existing.has(key)) noteOverwrite(plan, mayReplace, `the existing ban of ${key} ends earlier`, 'replaced');
  return missing.map(
    ([key, ban]) =>
      () =>
        call.node.put(BANS.put, { ...ban, expected: existing.get(key)?.revision ?? 0 }),
  );
}

function noteOverwrite(plan: ImportPlan, mayReplace: boolean, text: string, effect: 'deleted' | 'replaced'): void {
  plan.note(mayReplace ? 'differs' : 'conflict', BROKER, `${text}; ${mayReplace ? '' : 'with --replace '}it is ${effect}`);
}
