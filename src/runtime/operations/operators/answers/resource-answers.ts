import { firstRuleText, lastRuleText } from '../../../../admin/questions/first-and-last.js';
import { ACL_RULES, BANS } from '../../../../admin/questions/mqtt-access.js';
import { AUTO_SUBSCRIPTIONS, TENANT_CLEAR, TENANTS, TOPIC_REWRITES } from '../../../../admin/questions/mqtt-rules.js';
import type { AskOf, Done, Page } from '../../../../admin/questions/question.js';
import type { Expecting, Kept, ResourceListAsk, ResourceQuestions } from '../../../../admin/questions/resources.js';
import { type AccessThing, isClosingRule, thingOf } from '../../../../base/access-actions.js';
import { closingRuleFor } from '../../../../base/closing-rule.js';
import { BrokerError } from '../../../../base/errors.js';
import { DEFAULT_TENANT } from '../../../../base/tenant-names.js';
import type { Command } from '../../../../metadata/catalogue/commands.js';
import { keyText, listPrefix } from '../../../../metadata/catalogue/keys.js';
import type { KeyByKind, ResourceKind, ResourceRecord, ValueByKind } from '../../../../metadata/catalogue/resources.js';
import { hasFeature } from '../../../../metadata/feature-level.js';
import { faultOfCommand } from '../../../serving/metadata/command-faults.js';
import { clearTenant } from '../../../serving/metadata/tenant-clearing.js';
import { LongDeletions, type Tally } from '../long-deletions.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { cursorOf, partsOf } from './pages.js';
import { listRules } from './rules-in-order.js';

/* Resources of the catalogue: read from main's copy, which is a moment behind at most, and changed by the leader. */

export function listOf<K extends ResourceKind>(
  { catalogue }: AskedNode,
  kind: K,
  { after, limit, tenant, prefix }: ResourceListAsk,
): Page<ResourceRecord<K>> {
  if (kind === 'tenant' && tenant !== '') {
    const own = catalogue.list(kind, { prefix: tenant, limit: 1 }).filter((record) => keyText(kind, record) === tenant); // No other begins so and is shorter.
    return { items: own, next: null, silent: [] };
  }
  const [seen] = partsOf(after, 1);
  if (tenant === '' && prefix !== '' && kind !== 'tenant') return withPrefixInAnyTenant(catalogue, kind, seen, prefix, limit);
  const query = { ...(tenant === '' ? {} : { tenant }), prefix, limit: limit + 1 };
  const records = catalogue.list(kind, seen === '' ? query : { ...query, after: seen });
  const items = records.slice(0, limit);
  const last = items.at(-1);
  return { items, next: records.length > limit && last !== undefined ? cursorOf(keyText(kind, last)) : null, silent: [] };
}

/** Records that one page looks at when it has to filter them. */
const SCANNED_MAX = 5000;

/** Keys begin with the tenant, so the names with a prefix are not one range of keys. */
function withPrefixInAnyTenant<K extends ResourceKind>(
  catalogue: AskedNode['catalogue'],
  kind: K,
  after: string,
  prefix: string,
  limit: number,
): Page<ResourceRecord<K>> {
  const scanned = catalogue.list(kind, { limit: SCANNED_MAX, ...(after === '' ? {} : { after }) });
  const items = scanned
    .filter((record) => 'tenant' in record && keyText(kind, record).startsWith(listPrefix(kind, String(record.tenant), prefix)))
    .slice(0, limit);
  const last = items.length === limit ? items.at(-1) : scanned.at(SCANNED_MAX - 1);
  return { items, next: last === undefined ? null : cursorOf(keyText(kind, last)), silent: [] };
}

/** @throws BrokerError RMQ-1023, RMQ-1029, RMQ-1030, RMQ-1031. */
export async function change(node: AskedNode, command: Command, what: string, inSameEntry: readonly Command[] = []): Promise<void> {
  const fault = faultOfCommand(command, node.clock.nowMs());
  if (fault !== null) throw new BrokerError('RMQ-1031', `(${what}: ${fault})`);
  const outcome = (await node.changeCatalogue([command, ...inSameEntry])).find(({ isOk }) => !isOk);
  if (outcome === undefined || outcome.isOk) return;
  if (outcome.code === 'not-found') throw new BrokerError('RMQ-1023', `(${what}: ${outcome.detail})`);
  if (outcome.code === 'in-use' && command.kind === 'delete-tenant' && command.key.name !== DEFAULT_TENANT)
    throw new BrokerError('RMQ-1031', `(${what}: ${outcome.detail})`, {
      cure: 'Use --with-everything to delete them too, or DELETE /api/v1/tenants/{name}/everything',
    });
  throw new BrokerError(outcome.code === 'conflict' ? 'RMQ-1030' : 'RMQ-1031', `(${what}: ${outcome.detail})`);
}

const TENANT_CLEARS = new LongDeletions<Tally>();

/** @param what names the tenant in errors. @throws as `change`. */
export function deleteWithEverything(
  node: AskedNode,
  { name, expected, resume }: AskOf<typeof TENANT_CLEAR>,
  what: string,
): Promise<Tally & { readonly resume?: string }> {
  const clear = (): Promise<void> => change(node, { kind: 'clear-tenant', key: { name }, expected }, what);
  return TENANT_CLEARS.run(node.clock, name, resume, (deletedBefore) => clearTenant(node, name, expected, deletedBefore, clear));
}

type Simple = 'acl-rule' | 'ban' | 'auto-subscription' | 'topic-rewrite' | 'tenant';

interface Changes<K extends Simple> {
  put(value: ValueByKind[K], expected: number | null, node: AskedNode): Command;
  delete(key: KeyByKind[K], expected: number | null): Command;
  /** Names a resource in sentences. */
  name(key: KeyByKind[K]): string;
  /** What else this changes, in words. Asked before it is done. */
  readonly noteOfPut?: (node: AskedNode, value: ValueByKind[K]) => string;
  readonly noteOfDelete?: (node: AskedNode, key: KeyByKind[K]) => string;
  /** Where they are not listed by tenant and name. */
  readonly list?: (node: AskedNode, ask: ResourceListAsk) => Promise<Page<Kept<ValueByKind[K]>>>;
}

export function countOfUsers({ catalogue }: AskedNode, tenant: string): number {
  return catalogue.countIn('user', tenant);
}

/** Whether a tenant has a rule about things of this kind. @param except the name of one that does not count. */
export function hasRuleAbout({ catalogue }: AskedNode, tenant: string, thing: AccessThing, except = ''): boolean {
  return catalogue.access.hasRuleAbout(tenant, thing, except);
}

/** The closing rule that takes the place of a rule when it is the last of its kind, if any. */
export function closingRulesAfter(node: AskedNode, rule: ValueByKind['acl-rule']): readonly ValueByKind['acl-rule'][] {
  const isLast = !hasRuleAbout(node, rule.tenant, thingOf(rule.actions), rule.name);
  return isLast && !isClosingRule(rule) && hasFeature(node.catalogue, 'closing-rules') ? [closingRuleFor(rule)] : [];
}

/** The first rule about topics or streams also closes queues and exchanges that have no rules: see `isAllowedInAmqp`. */
export function amqpKindsClosedBy(node: AskedNode, { tenant, actions }: ValueByKind['acl-rule'], except = ''): readonly AccessThing[] {
  const closing: readonly AccessThing[] = ['topic', 'stream'];
  const has = (thing: AccessThing): boolean => hasRuleAbout(node, tenant, thing, except);
  if (!closing.includes(thingOf(actions)) || closing.some(has)) return [];
  return (['queue', 'exchange'] as const).filter((thing) => !has(thing));
}

/** Describes the side effect of a rule that is the first of its kind. Call it before the rule is saved. */
export function noteOfRule(node: AskedNode, rule: ValueByKind['acl-rule']): string {
  return hasRuleAbout(node, rule.tenant, thingOf(rule.actions)) ? '' : firstRuleText(rule, amqpKindsClosedBy(node, rule).length > 0);
}

/** Guards a change that reads a record and writes it back. @throws BrokerError RMQ-1030 if the caller has read another revision. */
export function checkRevision(what: string, revision: number, expected: number | undefined): void {
  if (expected !== undefined && expected !== revision)
    throw new BrokerError('RMQ-1030', `(${what}: the current revision is ${revision}, not ${expected})`);
}

/** Sentences of one answer; empty ones are left out. */
export function doneText(...sentences: readonly string[]): Done {
  return { text: sentences.filter((sentence) => sentence !== '').join('. ') };
}

function resourceAnswers<K extends Simple>(
  kind: K,
  questions: ResourceQuestions<ValueByKind[K], KeyByKind[K]>,
  changes: Changes<K>,
): Answerer[] {
  return [
    answerer(questions.list, changes.list ?? (async (node, ask): Promise<Page<Kept<ValueByKind[K]>>> => listOf(node, kind, ask))),
    answerer(questions.put, async (node, { expected, ...value }: ValueByKind[K] & Expecting): Promise<Done> => {
      const written = value as unknown as ValueByKind[K]; // Without `expected` it is what the form says; the compiler does not subtract from generics.
      const what = changes.name(written as KeyByKind[K]);
      const note = changes.noteOfPut?.(node, written) ?? '';
      await change(node, changes.put(written, expected, node), what);
      return doneText(`saved ${what}`, note);
    }),
    answerer(questions.delete, async (node, { expected, ...key }: KeyByKind[K] & Expecting): Promise<Done> => {
      const gone = key as unknown as KeyByKind[K];
      const what = changes.name(gone);
      const note = changes.noteOfDelete?.(node, gone) ?? '';
      await change(node, changes.delete(gone, expected), what);
      return doneText(`deleted ${what}`, note);
    }),
  ];
}

const named =
  (noun: string) =>
  ({ tenant, name }: { readonly tenant: string; readonly name: string }): string =>
    `${noun} "${name}"${tenant === 'default' ? '' : ` of tenant "${tenant}"`}`;

export const RESOURCE_ANSWERS: readonly Answerer[] = [
  ...resourceAnswers('acl-rule', ACL_RULES, {
    put: (value, expected) => ({ kind: 'put-acl-rule', value, expected }),
    delete: (key, expected) => ({ kind: 'delete-acl-rule', key, expected }),
    name: named('rule'),
    list: listRules,
    noteOfPut: noteOfRule,
    noteOfDelete: (node, key) => {
      const gone = node.catalogue.get('acl-rule', key);
      if (gone === null || hasRuleAbout(node, key.tenant, thingOf(gone.actions), key.name)) return '';
      return lastRuleText(key.tenant, thingOf(gone.actions), closingRulesAfter(node, gone).at(0)?.name ?? null);
    },
  }),
  ...resourceAnswers('ban', BANS, {
    put: (value, expected, { catalogue, clock }) => {
      // A ban that has ended stays in the catalogue for a while, and must not block a new one.
      const { untilMs = 0, revision = 0 } = catalogue.get('ban', value) ?? {};
      return { kind: 'put-ban', value, expected: expected === 0 && untilMs !== 0 && untilMs <= clock.nowMs() ? revision : expected };
    },
    delete: (key, expected) => ({ kind: 'delete-ban', key, expected }),
    name: ({ kind, value }) => `ban of ${kind} "${value}"`,
  }),
  ...resourceAnswers('topic-rewrite', TOPIC_REWRITES, {
    put: (value, expected) => ({ kind: 'put-topic-rewrite', value, expected }),
    delete: (key, expected) => ({ kind: 'delete-topic-rewrite', key, expected }),
    name: named('topic rewrite'),
  }),
  ...resourceAnswers('auto-subscription', AUTO_SUBSCRIPTIONS, {
    put: (value, expected) => ({ kind: 'put-auto-subscription', value, expected }),
    delete: (key, expected) => ({ kind: 'delete-auto-subscription', key, expected }),
    name: named('auto-subscription'),
  }),
  ...resourceAnswers('tenant', TENANTS, {
    put: (value, expected) => ({ kind: 'put-tenant', value, expected }),
    delete: (key, expected) => ({ kind: 'delete-tenant', key, expected }),
    name: ({ name }) => `tenant "${name}"`,
  }),
  answerer(TENANT_CLEAR, async (node, ask) => {
    const what = `tenant "${ask.name}"`;
    const { deleted, resume } = await deleteWithEverything(node, ask, what);
    return resume === undefined
      ? { text: `deleted ${what} and all its data` }
      : { text: `deleted ${deleted} users and rules of ${what}`, resume };
  }),
];
