import type { Command } from '../../metadata/catalogue/commands.js';
import type { ChangeOf } from '../../metadata/catalogue/resource-tables.js';
import type { ResourceRecord } from '../../metadata/catalogue/resources.js';
import { isAboutConnectors, shownConnectorAsk } from './connector-asks.js';

/* What the audit log says of changes, and what it does not: no password, no key, no token is in it. */

/** A change that was made or refused over gRPC, for the audit log. Plain data, without secrets. */
export interface WitnessedChange {
  /** The caller: `grpc 10.0.0.7:49152`. */
  readonly by: string;
  /** `put-user`, `cluster-leave`. */
  readonly question: string;
  readonly ask: object;
  /** Why it was not done, or what is not known of it. Null: it is done. */
  readonly error: string | null;
}

/** Kinds of the catalogue that operators change. Others change by themselves, and often. */
export type AuditedKind =
  | 'tenant'
  | 'user'
  | 'acl-rule'
  | 'ban'
  | 'stream'
  | 'retained-settings'
  | 'auto-subscription'
  | 'topic-rewrite'
  | 'connector'
  | 'rule'
  | 'secret'
  | 'setting'
  | 'client-quota'
  | 'operator'
  | 'api-token'
  | 'vhost'
  | 'amqp-user'
  | 'permission';

export const AUDITED_KINDS: readonly AuditedKind[] = [
  ...(['tenant', 'user', 'acl-rule', 'ban', 'stream', 'retained-settings', 'auto-subscription', 'topic-rewrite'] as const),
  ...(['connector', 'rule', 'secret', 'setting', 'client-quota', 'operator', 'api-token', 'vhost', 'amqp-user', 'permission'] as const),
];

/** Fields that may hold a secret, and messages of clients: that they are there is all that is said. */
const SECRET_FIELDS: ReadonlySet<string> = new Set([
  'passwordHash',
  'scram',
  'password',
  'payload',
  'key:stream-produce',
  'headers:stream-produce',
  'properties:amqp-publish',
  'token',
  'tokenHash',
  'hash:api-token',
  'settings',
  'value:setting',
  'value:secret',
  'actions:rule',
  'text:schema',
  'schema:schema-register',
]);
const SECRET = '(not shown)';

/** Everything is plain data: a record as it is now. */
export function recordOf<K extends AuditedKind>({ kind, key, record }: ChangeOf<K>): readonly [string, object] {
  if (record === null) return [`${kind}.deleted`, { key }];
  return [`${kind}.written`, { record: withoutSecrets(kind, record) }];
}

/** Names of questions that only look. */
const LOOKS = /(?:^|-)(?:list|show|get|status|explain|test|read|overview|rates|lanes|verify)$/;
/** These tests make the broker connect to a server that the caller names. */
const CONNECTS: ReadonlySet<string> = new Set(['sink-test', 'source-test']);
const OLDER_CHANGES: ReadonlySet<string> = new Set([
  'stream-create',
  'stream-change',
  'stream-delete',
  'session-delete',
  'cluster-begin-anew',
  'cluster-join',
  'cluster-leave',
  'cluster-transfer',
  'cluster-unite',
]);

/** A question of an operator, as far as the audit log looks at it. */
export interface AuditedQuestion {
  readonly verb: string;
  /** The name of a question of admin/questions, where the verb is `ask`. */
  readonly question?: string;
  readonly ask?: unknown;
  /** What else is asked. */
  readonly [field: string]: unknown;
}

/** What a question changes; null: it only looks. */
export function changedBy(question: AuditedQuestion): object | null {
  if (question.question !== undefined) {
    if (LOOKS.test(question.question) && !CONNECTS.has(question.question)) return null;
    return {
      question: question.question,
      ask: typeof question.ask === 'object' && question.ask !== null ? withoutSecrets(question.question, question.ask) : {},
    };
  }
  if (!OLDER_CHANGES.has(question.verb)) return null;
  const { verb, ...ask } = question;
  return { question: verb, ask: withoutSecrets('', ask) };
}

/** What a command of the catalogue changes, that came from outside; null: nothing that operators do. */
export function changedByCommand(command: Command): { readonly question: string; readonly ask: object } | null {
  const { kind, ...fields } = command;
  if (kind === 'commit-offsets') return null; // Consumers do it, and often.
  const resource = kind.slice(kind.indexOf('-') + 1);
  const about = 'value' in fields ? fields.value : 'stream' in fields ? fields.stream : 'schema' in fields ? fields.schema : fields;
  const expected = 'expected' in fields ? { expected: fields.expected } : {};
  return { question: kind, ask: { ...withoutSecrets(resource, 'key' in fields ? fields.key : about), ...expected } };
}

function withoutSecrets(kind: string, fields: object | ResourceRecord<AuditedKind>): object {
  if (isAboutConnectors(kind)) return shownConnectorAsk(fields, SECRET);
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [name, SECRET_FIELDS.has(name) || SECRET_FIELDS.has(`${name}:${kind}`) ? SECRET : value]),
  );
}
