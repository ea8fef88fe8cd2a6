import { ACL_RULES, USER_DELETE, USER_PUT } from '../../../admin/questions/mqtt-access.js';
import { TENANT_CLEAR } from '../../../admin/questions/mqtt-rules.js';
import {
  STATE_PERMISSION,
  STATE_REHEARSE,
  STATE_RULES,
  STATE_USER_TAGS,
  STATE_USERS,
  STEPS_PER_REQUEST_MAX,
} from '../../../admin/questions/state.js';
import type { StateEntry } from '../../../admin/questions/state-forms.js';
import { RemoteError } from '../../control-client.js';
import { deleteToEnd } from '../long-deletion.js';
import type { RunCall } from '../verb.js';
import type { Change, Entries } from './changes.js';
import { keyOf, keyOfName } from './entries.js';
import { deleteRequest, PHASES, type Request, writeRequests } from './operations.js';
import { BATCH_BYTES_MAX, batchFrom, bytesOf, stopIfInterrupted } from './requests.js';
import type { StateFile } from './state-file.js';

/* Orders the operations of all changes, and sends them to the broker: first as a rehearsal, and then for real. */

/** The operations that `STATE_USERS` takes, by its lists. */
const USER_LISTS = { users: USER_PUT, tags: STATE_USER_TAGS, permissions: STATE_PERMISSION, deletedUsers: USER_DELETE };
/** The audit log has room for all of such a request. */
const USERS_BYTES_MAX = 24 * 1024;

export interface Step extends Request {
  readonly change: Change;
}

export function stepsOf(changes: readonly Change[], current: Entries): Step[] {
  const writes = inReferenceOrder(changes.filter(({ action }) => action !== 'delete'));
  const deletions = inReferenceOrder(changes.filter(({ action }) => action === 'delete')).reverse();
  const deleted = new Set(deletions.map(({ entry }) => keyOf(entry)));
  const subjects = new Set([...current.values()].filter(({ kind }) => kind === 'versions').map(subjectOf));
  const closing = writes.filter(({ entry }) => entry.kind === 'permissions' && entry.value.anonymous && !entry.value.granted);
  const closed = new Set(closing.map(({ entry }) => entry.tenant));
  const surroundings = {
    isClosedTenant: (tenant: string) => closed.has(tenant),
    isNewSubject: (entry: StateEntry) => !subjects.has(subjectOf(entry)),
  };
  return [
    ...writes.flatMap((change) => writeRequests(change, surroundings).map((request) => ({ ...request, change }))),
    ...deletions.filter(({ entry }) => !goesWithOwner(entry, deleted)).map((change) => ({ ...deleteRequest(change.entry), change })),
  ].sort((left, right) => PHASES.indexOf(left.phase) - PHASES.indexOf(right.phase) || rankOf(left) - rankOf(right));
}

/** If the access rules need several requests, the ones that restrict go first. A new stream waits for the filters that others give up. */
function rankOf({ change: { action, entry } }: Step): number {
  if (entry.kind === 'streams') return Number(action === 'create' && entry.value.filters.length > 0);
  return Number(entry.kind === 'access_rules' && (entry.value.permission === 'allow') !== (action === 'delete'));
}

/** Deleting rules and permissions before their tenant or user would widen access for a moment. */
export function goesWithOwner({ kind, tenant, value }: StateEntry, deleted: ReadonlySet<string>): boolean {
  if (kind !== 'tenants' && deleted.has(keyOfName({ kind: 'tenants', tenant, name: tenant }))) return true;
  return kind === 'permissions' && deleted.has(keyOfName({ kind: 'users', tenant: value.user_tenant || tenant, name: value.user }));
}

function subjectOf({ tenant, name }: StateEntry): string {
  return keyOfName({ kind: 'schemas', tenant, name });
}

/** Moves each schema version behind its predecessor and the versions that it refers to. The broker refuses a cycle. */
function inReferenceOrder(changes: readonly Change[]): Change[] {
  const indexes = new Map(changes.map(({ entry }, index) => [keyOf(entry), index]));
  const seen = new Set<number>();
  const ordered: Change[] = [];
  const add = (index: number | undefined): void => {
    if (index === undefined || seen.has(index)) return;
    seen.add(index);
    const { entry } = changes[index];
    if (entry.kind === 'versions') {
      if (index > 0 && subjectOf(changes[index - 1].entry) === subjectOf(entry)) add(index - 1);
      for (const { subject, version } of entry.value.references) add(indexes.get(keyOfName({ ...entry, name: subject, version })));
    }
    ordered.push(changes[index]);
  };
  for (const index of changes.keys()) add(index);
  return ordered;
}

/** Reports the first refusal of each change to the file. */
export async function rehearse(call: RunCall, file: StateFile, all: readonly Step[]): Promise<void> {
  const refused = new Set<Change>();
  const steps: Step[] = [];
  for (const step of all)
    if (bytesOf(step) <= BATCH_BYTES_MAX) steps.push(step);
    else file.report(step.change.entry, [], `it is larger than ${BATCH_BYTES_MAX} bytes`);
  for (let at = 0, id = ''; at < steps.length;) {
    stopIfInterrupted(call);
    const batch = batchFrom(steps, at, STEPS_PER_REQUEST_MAX);
    const sent = batch.map(({ question, fields }) => ({ operation: question.name, fields }));
    const answer = await call.node.put(STATE_REHEARSE, { id, steps: sent, hasMore: at + batch.length < steps.length });
    for (const [index, fault] of answer.faults.entries()) {
      const { change } = batch[index];
      if (fault === null || refused.has(change)) continue;
      refused.add(change);
      const cause = fault.replace(/^RMQ-\d+ [^("]*(?:\((.*)\)$|"[^"]*": )/s, (_all, detail = '') => detail);
      file.report(change.entry, fieldNamedIn(cause, change), change.action === 'delete' ? `--prune cannot delete it: ${cause}` : cause);
    }
    id = answer.id;
    at += answer.faults.length;
  }
}

/** A refusal is a sentence. If it mentions a changed field or one of its keys, that line is more useful than the entry's. */
function fieldNamedIn(cause: string, { entry, fields }: Change): string[] {
  const words = new Set(cause.match(/[\w-]+(?:\.[\w-]+)*/g));
  for (const [field, value] of Object.entries(entry.value)) {
    const key = typeof value === 'object' && !Array.isArray(value) ? Object.keys(value).find((one) => words.has(one)) : undefined;
    if (key !== undefined) return [field, key];
  }
  if (fields.includes('sql') && words.has('column')) return ['sql'];
  return fields.filter((field) => words.has(field) || fields.length === 1).slice(0, 1);
}

export interface Failure {
  readonly error: unknown;
  /** The steps before this index were applied, and those from `unsent` on were never sent. */
  readonly failed: number;
  readonly unsent: number;
  /** The step among the others that was refused, as far as that is known. */
  readonly refused: number;
}

/** Stops at the first request that fails. @returns null if all steps were applied. */
export async function runSteps(call: Pick<RunCall, 'node' | 'terminal'>, steps: readonly Step[]): Promise<Failure | null> {
  for (let at = 0, unsent = 0; at < steps.length; at = unsent) {
    const batch = stepsOfRequest(steps, at);
    try {
      stopIfInterrupted(call);
      unsent = at + batch.length;
      const refusal = await sendSteps(call, batch);
      if (refusal !== null) return { error: refusal.error, failed: at, unsent, refused: at + batch.indexOf(refusal.step) };
    } catch (error) {
      // An auto-delete exchange goes with its last binding, and a stream with its stream queue.
      const isGone = steps[at].phase === 'deletions' && error instanceof RemoteError && error.code === 'RMQ-1023';
      if (!isGone) return { error, failed: at, unsent, refused: at };
    }
  }
  return null;
}

/** Steps of the same kind are sent in one request. A step that needs a password hashed is sent alone, because that takes long. */
function batchKindOf({ phase, question }: Step): 'rules' | 'users' | null {
  if (phase === 'access-rules') return 'rules';
  const isOfUser = Object.values(USER_LISTS).some(({ name }) => name === question.name);
  return isOfUser && phase !== 'passwords' ? 'users' : null;
}

function stepsOfRequest(steps: readonly Step[], at: number): Step[] {
  const first = steps[at];
  const kind = batchKindOf(first);
  const batch = batchFrom(steps, at, kind === null ? 1 : STEPS_PER_REQUEST_MAX, kind === 'users' ? USERS_BYTES_MAX : BATCH_BYTES_MAX);
  const end = batch.findIndex((step) => step.phase !== first.phase || batchKindOf(step) !== kind);
  return end < 0 ? batch : batch.slice(0, end);
}

interface Refusal {
  readonly step: Step;
  readonly error: RemoteError;
}

async function sendSteps(call: Pick<RunCall, 'node' | 'terminal'>, batch: readonly Step[]): Promise<Refusal | null> {
  const [{ phase, question, fields }] = batch;
  if (phase === 'access-rules')
    await call.node.put(STATE_RULES, {
      put: stepsFor(batch, ACL_RULES.put).map(fieldsOf),
      delete: stepsFor(batch, ACL_RULES.delete).map(fieldsOf),
    });
  else if (batch.length > 1) return await sendUsers(call, batch);
  else if (question.name === TENANT_CLEAR.name) await deleteToEnd(call, TENANT_CLEAR, TENANT_CLEAR.asks.parse(fields), ({ text }) => text);
  else await call.node.put(question, fields);
  return null;
}

async function sendUsers({ node }: Pick<RunCall, 'node'>, batch: readonly Step[]): Promise<Refusal | null> {
  const lists = Object.entries(USER_LISTS).map(([list, question]) => [list, stepsFor(batch, question)] as const);
  const ask = Object.fromEntries(lists.map(([list, steps]) => [list, steps.map(fieldsOf)]));
  const { refusal } = await node.put(STATE_USERS, STATE_USERS.asks.parse(ask));
  if (refusal === undefined) return null;
  return { step: new Map(lists).get(refusal.list)?.[refusal.index] ?? batch[0], error: new RemoteError(refusal.code, refusal.message) };
}

function stepsFor(batch: readonly Step[], { name }: { readonly name: string }): Step[] {
  return batch.filter((step) => step.question.name === name);
}

function fieldsOf({ fields }: Step): Step['fields'] {
  return fields;
}
