import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { STREAM_CHANGES_SCHEMA, STREAM_SCHEMA } from '../../settings/journal-schema.js';
import { CLUSTER_MEMBERS, CLUSTER_STATUS } from './cluster.js';
import { SESSION_END, SESSION_LIST, SESSION_PAGE } from './mqtt-sessions.js';
import { type AnyQuestion, DONE, PAGE_MAX, type Question } from './question.js';
import { secret } from './secret-fields.js';
import { JOURNAL_STATUS, MEMBERSHIP, PLACES, RECORDS, STREAM_CHANGE, STREAM_LIST, STREAM_PAGE } from './socket-responses.js';

/*
  The questions that only robust-ctl asks. They were released as `{"verb": name, ...fields}`, and both ends keep that format, so
  that robust-ctl and the server may differ in version. Add no verb: a new operation belongs in the registry.

  They are kept apart from the registry, because gRPC's `Ask` reaches all of that, and because five of them share their names with
  operations of the HTTP API that have other fields.
*/

/** The most partitions in one `stream-read`. */
export const PLACES_MAX = 500;

/** The owner of the socket is an admin of all tenants. ../http/verb-rights.ts opens some verbs to other roles. */
function verb<Name extends string, A extends object, R extends object>(
  name: Name,
  summary: string,
  definition: Pick<Question<A, R>, 'asks' | 'answers' | 'isAudited' | 'isAllowedWithoutAuditLog'>,
): Question<A, R, Name> {
  return { name, summary, ...definition, http: null, role: 'admin', tenantScope: 'none' };
}

const whole = z.int().min(0);
const tenant = z.string().optional().describe('The default tenant if absent');
const streamId = whole.describe('Id of the stream; a stream that is created again under the same name has another id');
const discardsMessages = z.boolean().default(false);
const noFields: z.ZodType<object> = z.strictObject({});
const namedStream = z.strictObject({ name: z.string(), tenant });
const session = z.strictObject({ clientId: z.string().describe('Key of the session; in the default tenant it equals the client id') });

export const SOCKET_VERBS = [
  verb('stream-list', 'Lists the streams of a tenant, or of all tenants if it is null', {
    asks: z.strictObject({ tenant: tenant.nullable() }),
    answers: STREAM_LIST,
    isAudited: false,
  }),
  verb('stream-describe', 'Shows a stream with all its partitions', { asks: namedStream, answers: STREAM_PAGE, isAudited: false }),
  verb('stream-create', 'Creates a stream', {
    asks: z.strictObject({ stream: STREAM_SCHEMA, tenant }),
    answers: STREAM_CHANGE,
    isAudited: true,
  }),
  verb('stream-change', 'Changes the given settings of a stream', {
    asks: z.strictObject({ name: z.string(), changes: STREAM_CHANGES_SCHEMA, tenant }),
    answers: STREAM_CHANGE,
    isAudited: true,
  }),
  verb('stream-delete', 'Deletes a stream with its records', { asks: namedStream, answers: STREAM_CHANGE, isAudited: true }),
  verb('stream-read', 'Reads about 500 kB of records', {
    asks: z.strictObject({
      stream: streamId,
      from: z
        .array(z.tuple([whole, whole]))
        .max(PLACES_MAX)
        .describe('Pairs of partition and offset'),
      key: z.string().optional().describe('Only records with this key'),
      search: z.string().optional().describe('Only records that contain this text'),
    }),
    answers: RECORDS,
    isAudited: false,
  }),
  verb('stream-seek', 'Finds the offset of each partition at a time', {
    asks: z.strictObject({ stream: streamId, timestampMs: z.number() }),
    answers: PLACES,
    isAudited: false,
  }),
  verb('session-list', 'Lists the sessions of all tenants by name', {
    asks: z.strictObject({ after: z.string(), limit: whole.max(PAGE_MAX), match: z.string() }),
    answers: SESSION_LIST,
    isAudited: false,
  }),
  verb('session-show', 'Shows a session', { asks: session, answers: SESSION_PAGE, isAudited: false }),
  verb('session-delete', 'Deletes a session', { asks: session, answers: SESSION_END, isAudited: true }),
  verb('journal-status', 'Shows the lanes of each shard', { asks: noFields, answers: JOURNAL_STATUS, isAudited: false }),
  verb('cluster-status', 'Shows the state of the metadata service', { asks: noFields, answers: CLUSTER_STATUS, isAudited: false }),
  verb('cluster-members', 'Lists the nodes', { asks: noFields, answers: CLUSTER_MEMBERS, isAudited: false }),
  verb('cluster-health', 'Shows whether the node is a member', { asks: noFields, answers: MEMBERSHIP, isAudited: false }),
  verb('cluster-begin-anew', 'Continues as a single-node cluster', {
    asks: z.strictObject({ discardsLanes: z.boolean().optional() }),
    answers: DONE,
    isAudited: true,
    isAllowedWithoutAuditLog: true,
  }),
  verb('cluster-join', 'Joins the cluster of another node', {
    asks: z.strictObject({ address: z.string(), token: secret(z.string()), discardsMessages: z.boolean().optional() }),
    answers: DONE,
    isAudited: true,
    isAllowedWithoutAuditLog: true,
  }),
  verb('cluster-transfer', 'Makes another node the leader', {
    asks: z.strictObject({ node: z.string() }),
    answers: DONE,
    isAudited: true,
    isAllowedWithoutAuditLog: true,
  }),
  verb('cluster-leave', 'Removes a node, or cancels its removal', {
    asks: z.strictObject({ node: z.string(), discardsMessages, cancels: z.boolean().optional() }),
    answers: DONE,
    isAudited: true,
    isAllowedWithoutAuditLog: true,
  }),
  verb('cluster-unite', 'Makes the separate brokers of an older cluster one broker', {
    asks: z.strictObject({ node: z.string(), discardsMessages }),
    answers: DONE,
    isAudited: true,
    isAllowedWithoutAuditLog: true,
  }),
] as const;

type VerbByName = { [Verb in (typeof SOCKET_VERBS)[number] as Verb['name']]: Verb };
export type VerbName = keyof VerbByName;
export type VerbRequest<Name extends VerbName = VerbName> = { [N in Name]: { readonly verb: N } & Infer<VerbByName[N]['asks']> }[Name];
export type VerbResponse<Name extends VerbName> = Infer<VerbByName[Name]['answers']>;

/** A request to a node: a question of the registry with fields that are not validated yet, or a validated verb. */
export type NodeQuestion = { readonly verb: 'ask'; readonly question: string; readonly ask: unknown } | VerbRequest;

export function findVerb(name: string): AnyQuestion | undefined {
  return SOCKET_VERBS.find((question) => question.name === name);
}

/** @returns null if the verb is unknown or its fields are invalid. */
export function parseVerb({ verb: name, ...fields }: { readonly verb: string }): VerbRequest | null {
  const parsed = findVerb(name)?.asks.safeParse(fields).data;
  // The schema of this very verb has accepted the fields.
  return parsed === undefined ? null : ({ verb: name, ...parsed } as VerbRequest);
}
