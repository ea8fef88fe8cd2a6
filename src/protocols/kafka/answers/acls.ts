import type { AccessAction } from '../../../base/access-actions.js';
import { isClosingRule } from '../../../base/access-actions.js';
import { type CatalogueCommand, recordPages, type StoredAclRule } from '../../../metadata/ports.js';
import type { Client } from '../client.js';
import { ERROR } from '../error-codes.js';
import { CREATE_ACLS, DELETE_ACLS, DESCRIBE_ACLS } from '../messages/access.js';
import { isSuperuser, nameOf } from '../rights.js';
import { type Exchange, type KafkaContext, type Route, route } from '../route.js';
import { answerInSlices, awaitResult, encodedList, type Sliced } from '../slices.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { ANY, type Binding, bindingsOf, LITERAL, PREFIXED, ruleOf } from './acl-bindings.js';
import { closingRulesFor, obsoleteClosingRules } from './closing-rules.js';

/* Rules of access about streams, groups and transactional ids, as admin clients see and change them. */

/** Patterns of any kind that a resource of this name is under. */
const MATCH = 2;
/** The bindings of a resource are encoded in slices too if there are more than this. */
const BINDINGS_AT_ONCE_MAX = 1000;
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

function* describeAcls(filter: Filter, { kafka, client, version }: Exchange<Described>): Sliced<Described> {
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

function* createAcls({ creations }: RequestOf<typeof CREATE_ACLS>, { kafka, client }: Exchange<Created>): Sliced<Created> {
  const planned = creations.map(({ resourcePatternType: patternType, ...binding }) =>
    isSuperuser(client) ? ruleOf(client.tenantName, { ...binding, patternType }) : NOT_ALLOWED,
  );
  const commands = planned.flatMap((value): CatalogueCommand[] =>
    typeof value === 'string' ? [] : [{ kind: 'put-acl-rule', value, expected: null }],
  );
  const left =
    commands.length === 0 ? [] : [...(yield* awaitResult<Faults>((done) => kafka.catalogue.change(commands, nameOf(client), done)))];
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

function* deleteAcls(filters: readonly Filter[], { kafka, client }: Exchange<Deleted>): Sliced<Deleted> {
  if (!isSuperuser(client)) {
    const refusal = { errorCode: ERROR.clusterAuthorizationFailed, errorMessage: NOT_ALLOWED, matchingAcls: [] };
    return { throttleTimeMs: 0, filterResults: filters.map(() => refusal) };
  }
  /** What goes of each rule, by its name. */
  const gone = new Map<string, { readonly rule: KnownRule; readonly actions: Set<AccessAction> }>();
  const found = filters.map((): { readonly binding: Binding; readonly name: string }[] => []);
  const storedClosing: KnownRule[] = [];
  for (const rule of rulesOf(kafka, client)) {
    if (isClosingRule(rule)) storedClosing.push(rule);
    for (const { binding, actions } of bindingsOf(rule))
      for (const [at, filter] of filters.entries()) {
        if (!isWanted(filter, binding)) continue;
        found[at].push({ binding, name: rule.name });
        const known = gone.get(rule.name) ?? { rule, actions: new Set() };
        for (const action of actions) known.actions.add(action);
        gone.set(rule.name, known);
      }
    yield;
  }
  const commands = [...gone.values()].map(({ rule, actions }) => without(rule, actions));
  const deleted = [...gone.values()].filter(({ rule, actions }) => actions.size === rule.actions.length).map(({ rule }) => rule);
  const change = (done: (faults: Faults) => void): void =>
    closeAndChange(kafka, client, closingRulesFor(deleted), storedClosing, commands, done);
  const faults = commands.length === 0 ? [] : yield* awaitResult(change);
  const byName = new Map([...gone.keys()].map((name, at) => [name, faults[at]]));
  const filterResults = found.map((each) => ({
    errorCode: ERROR.none,
    errorMessage: null,
    matchingAcls: each.map(({ binding, name }) => {
      const errorMessage = byName.get(name) ?? null;
      return { ...binding, errorCode: errorMessage === null ? ERROR.none : ERROR.invalidRequest, errorMessage };
    }),
  }));
  return { throttleTimeMs: 0, filterResults };
}

/** Writes the closing rules first, and deletes nothing if that fails: there is no moment at which everything is open. */
function closeAndChange(
  kafka: KafkaContext,
  client: Client,
  closing: readonly StoredAclRule[],
  storedClosing: readonly KnownRule[],
  commands: readonly CatalogueCommand[],
  done: (faults: readonly (string | null)[]) => void,
): void {
  const { catalogue } = kafka;
  const change = (faults: readonly (string | null)[]): void => {
    const fault = faults.find((each) => each !== null);
    if (fault !== undefined) {
      done(commands.map(() => fault));
      return;
    }
    const streamExists = (name: string): boolean => catalogue.reader.get('stream', { tenant: client.tenantName, name }) !== null;
    catalogue.change([...commands, ...obsoleteClosingRules(storedClosing, closing, streamExists)], nameOf(client), done);
  };
  const puts = closing.map((value): CatalogueCommand => ({ kind: 'put-acl-rule', value, expected: null }));
  if (puts.length === 0) change([]);
  else catalogue.change(puts, nameOf(client), change);
}

function without(rule: KnownRule, gone: ReadonlySet<AccessAction>): CatalogueCommand {
  const { tenant, name, revision: expected } = rule;
  const actions = rule.actions.filter((action) => !gone.has(action));
  if (actions.length === 0) return { kind: 'delete-acl-rule', key: { tenant, name }, expected };
  const { order, permission, principal, filter, qos, retain } = rule;
  return { kind: 'put-acl-rule', value: { tenant, name, order, permission, principal, actions, filter, qos, retain }, expected };
}
