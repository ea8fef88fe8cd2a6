import type { AccessAction } from '../../../base/access-actions.js';
import { isClosingRule, thingOf } from '../../../base/access-actions.js';
import { type Task, wait } from '../../../base/task.js';
import { type CatalogueCommand, recordPages, type StoredAclRule } from '../../../metadata/ports.js';
import type { Client } from '../client.js';
import { ERROR } from '../error-codes.js';
import { CREATE_ACLS, DELETE_ACLS, DESCRIBE_ACLS } from '../messages/access.js';
import { isSuperuser, nameOf } from '../rights.js';
import { type Exchange, type KafkaContext, type Route, route } from '../route.js';
import { answerInSlices, encodedList } from '../slices.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { ANY, type Binding, bindingsOf, LITERAL, PREFIXED, ruleOf } from './acl-bindings.js';
import { closingRulesFor, obsoleteClosingRules } from './closing-rules.js';

/* Rules of access about streams, groups and transactional ids, as admin clients see and change them. */

/** Patterns of any kind that a resource of this name is under. */
const MATCH = 2;
/** The bindings of a resource are encoded in slices too if there are more than this. */
const BINDINGS_AT_ONCE_MAX = 1000;
/** Every thread of every node takes one change of the catalogue in one turn. */
const RULES_PER_CHANGE_MAX = 1000;
const NOT_ALLOWED = 'only superusers can describe and change ACLs';

type KnownRule = StoredAclRule & { readonly revision: number };
type Described = ResponseOf<typeof DESCRIBE_ACLS>;
type Faults = readonly (string | null)[];
type Created = ResponseOf<typeof CREATE_ACLS>;
type Deleted = ResponseOf<typeof DELETE_ACLS>;
type Filter = RequestOf<typeof DELETE_ACLS>['filters'][number];

function isWanted(filter: Filter, binding: Binding): boolean {
  const isSame = (wanted: number, given: number): boolean => wanted === ANY || wanted === given;
  return (
    isSame(filter.resourceTypeFilter, binding.resourceType) &&
    isNamed(filter, binding) &&
    (filter.principalFilter === null || filter.principalFilter === binding.principal) &&
    (filter.hostFilter === null || filter.hostFilter === binding.host) &&
    isSame(filter.operation, binding.operation) &&
    isSame(filter.permissionType, binding.permissionType)
  );
}

function isNamed({ resourceNameFilter: name, patternTypeFilter: type }: Filter, { resourceName, patternType }: Binding): boolean {
  if (type === LITERAL || type === PREFIXED) return type === patternType && (name === null || name === resourceName);
  if (name === null || name === resourceName) return true;
  return type === MATCH && (patternType === PREFIXED ? name.startsWith(resourceName) : resourceName === '*');
}

function* rulesOf({ catalogue }: KafkaContext, { tenantName }: Client): Generator<KnownRule, undefined> {
  for (const page of recordPages(catalogue.reader, 'acl-rule', tenantName)) yield* page;
}

export const describeAclsRoute: Route = route(DESCRIBE_ACLS, (filter, exchange) =>
  answerInSlices(exchange, describeAcls(filter, exchange)),
);

function* describeAcls(filter: Filter, { kafka, client, version }: Exchange<Described>): Task<Described> {
  if (!isSuperuser(client))
    return { throttleTimeMs: 0, errorCode: ERROR.clusterAuthorizationFailed, errorMessage: NOT_ALLOWED, resources: [] };
  const byPattern = new Map<string, Binding[]>();
  for (const rule of rulesOf(kafka, client)) {
    for (const { binding } of bindingsOf(rule)) {
      if (!isWanted(filter, binding)) continue;
      const key = JSON.stringify([binding.resourceType, binding.patternType, binding.resourceName]);
      const bindings = byPattern.get(key) ?? [];
      if (bindings.push(binding) === 1) byPattern.set(key, bindings);
    }
    yield;
  }
  const form = DESCRIBE_ACLS.definition.response.resources;
  const resources = encodedList(DESCRIBE_ACLS, form, version);
  for (const bindings of byPattern.values()) {
    const encoded = bindings.length > BINDINGS_AT_ONCE_MAX ? encodedList(DESCRIBE_ACLS, form.list.acls, version) : null;
    for (const binding of bindings) {
      encoded?.add(binding);
      yield;
    }
    resources.add({ ...bindings[0], acls: encoded ?? bindings });
  }
  return { throttleTimeMs: 0, errorCode: ERROR.none, errorMessage: null, resources };
}

/** It is served like the long requests, so that it does not overtake one of them on its connection. */
export const createAclsRoute: Route = route(CREATE_ACLS, (request, exchange) => answerInSlices(exchange, createAcls(request, exchange)));

function* createAcls({ creations }: RequestOf<typeof CREATE_ACLS>, { kafka, client }: Exchange<Created>): Task<Created> {
  const planned = creations.map(({ resourcePatternType: patternType, ...binding }) =>
    isSuperuser(client) ? ruleOf(client.tenantName, { ...binding, patternType }) : NOT_ALLOWED,
  );
  const commands = planned.flatMap((value): CatalogueCommand[] =>
    typeof value === 'string' ? [] : [{ kind: 'put-acl-rule', value, expected: null }],
  );
  const left = commands.length === 0 ? [] : [...(yield* wait<Faults>((done) => kafka.catalogue.change(commands, nameOf(client), done)))];
  const results = planned.map((rule) => {
    const errorMessage = typeof rule === 'string' ? rule : (left.shift() ?? null);
    const errorCode = errorMessage === null ? ERROR.none : rule === NOT_ALLOWED ? ERROR.clusterAuthorizationFailed : ERROR.invalidRequest;
    return { errorCode, errorMessage };
  });
  return { throttleTimeMs: 0, results };
}

export const deleteAclsRoute: Route = route(DELETE_ACLS, ({ filters }, exchange) =>
  answerInSlices(exchange, deleteAcls(filters, exchange)),
);

/** The actions that a request removes from one rule. */
interface Removal {
  readonly rule: KnownRule;
  readonly actions: Set<AccessAction>;
  /** Why the rule was not changed; null if it was. */
  fault: string | null;
}

function* deleteAcls(filters: readonly Filter[], { kafka, client, version }: Exchange<Deleted>): Task<Deleted> {
  if (!isSuperuser(client)) {
    const refusal = { errorCode: ERROR.clusterAuthorizationFailed, errorMessage: NOT_ALLOWED, matchingAcls: [] };
    return { throttleTimeMs: 0, filterResults: filters.map(() => refusal) };
  }
  const removals: Record<KnownRule['permission'], Removal[]> = { allow: [], deny: [] };
  const found = filters.map((): { readonly binding: Binding; readonly removal: Removal }[] => []);
  const storedClosing: KnownRule[] = [];
  for (const rule of rulesOf(kafka, client)) {
    if (isClosingRule(rule)) storedClosing.push(rule);
    const removal: Removal = { rule, actions: new Set(), fault: null };
    for (const { binding, actions } of bindingsOf(rule))
      for (const [at, filter] of filters.entries()) {
        if (!isWanted(filter, binding)) continue;
        found[at].push({ binding, removal });
        for (const action of actions) removal.actions.add(action);
      }
    if (removal.actions.size > 0) removals[rule.permission].push(removal);
    yield;
  }
  // Rules that allow go first, so that no step allows what is denied both before and after the request.
  yield* removeInSteps(kafka, client, removals.allow.concat(removals.deny), storedClosing);
  const filterResults: Deleted['filterResults'][number][] = [];
  for (const matches of found) {
    const matchingAcls = encodedList(DELETE_ACLS, DELETE_ACLS.definition.response.filterResults.list.matchingAcls, version);
    for (const { binding, removal } of matches) {
      matchingAcls.add({ errorCode: removal.fault === null ? ERROR.none : ERROR.invalidRequest, errorMessage: removal.fault, ...binding });
      yield;
    }
    filterResults.push({ errorCode: ERROR.none, errorMessage: null, matchingAcls });
  }
  return { throttleTimeMs: 0, filterResults };
}

/**
 * Each step writes its closing rules first, and deletes nothing if that fails: there is no moment at which everything is open. After a step
 * that has failed as a whole, the remaining rules stay and are reported with its fault.
 */
function* removeInSteps(
  { catalogue }: KafkaContext,
  client: Client,
  removals: readonly Removal[],
  storedClosing: readonly KnownRule[],
): Task<void> {
  function* change(commands: readonly CatalogueCommand[]): Task<Faults> {
    return commands.length === 0 ? [] : yield* wait<Faults>((done) => catalogue.change(commands, nameOf(client), done));
  }
  const written = new Set<string>();
  let hasClosedStreams = false;
  let failure: string | null = null;
  for (const step of stepsOf(removals)) {
    if (failure === null) {
      const deleted = step.filter(({ rule, actions }) => actions.size === rule.actions.length).map(({ rule }) => rule);
      const closing = closingRulesFor(deleted).filter(({ name }) => !written.has(name));
      const faults = yield* change(closing.map((value) => ({ kind: 'put-acl-rule', value, expected: null })));
      failure = faults.find((fault) => fault !== null) ?? null;
      for (const { name } of closing) written.add(name);
      hasClosedStreams ||= closing.some(({ actions }) => thingOf(actions) === 'stream');
    }
    const faults: Faults = failure === null ? yield* change(step.map(({ rule, actions }) => without(rule, actions))) : [];
    for (const [at, removal] of step.entries()) removal.fault = failure ?? faults[at];
    if (!faults.includes(null)) failure ??= faults[0];
    yield;
  }
  if (failure !== null || !hasClosedStreams) return;
  const streamExists = (name: string): boolean => catalogue.reader.get('stream', { tenant: client.tenantName, name }) !== null;
  for (const step of stepsOf(storedClosing)) {
    yield* change(obsoleteClosingRules(step, written, streamExists));
    yield;
  }
}

function* stepsOf<Item>(items: readonly Item[]): Generator<readonly Item[], undefined> {
  for (let at = 0; at < items.length; at += RULES_PER_CHANGE_MAX) yield items.slice(at, at + RULES_PER_CHANGE_MAX);
}

function without(rule: KnownRule, gone: ReadonlySet<AccessAction>): CatalogueCommand {
  const { tenant, name, revision: expected } = rule;
  const actions = rule.actions.filter((action) => !gone.has(action));
  if (actions.length === 0) return { kind: 'delete-acl-rule', key: { tenant, name }, expected };
  const { order, permission, principal, filter, qos, retain } = rule;
  return { kind: 'put-acl-rule', value: { tenant, name, order, permission, principal, actions, filter, qos, retain }, expected };
}
