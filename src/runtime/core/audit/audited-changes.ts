import { auditedCommand } from '../../../metadata/catalogue/command-codec.js';
import type { Command } from '../../../metadata/catalogue/commands.js';
import { VALUE_FORMS } from '../../../metadata/catalogue/record-forms.js';
import type { ChangeOf } from '../../../metadata/catalogue/resource-tables.js';
import { SESSION_PREFIX, STORE_CLAIMS_KEY } from '../../../metadata/cluster-records.js';

/* The audit entries for changes of the catalogue. Secret fields are marked on their forms, in metadata/catalogue/record-forms.ts. */

/** A request as the audit log shows it: plain data, without secrets. */
export interface AuditedRequest {
  /** The name of the operation or command, such as `put-user` or `cluster-leave`. */
  readonly question: string;
  readonly ask: object;
}

/** A request with its caller and outcome. */
export interface WitnessedChange extends AuditedRequest {
  /** The caller: `grpc 10.0.0.7:49152`. */
  readonly by: string;
  /** The reason why the change failed or has an unknown outcome; null if it succeeded. */
  readonly error: string | null;
}

/** The kinds of records that operators change. The broker changes the others itself, and often. */
export const AUDITED_KINDS = [
  'tenant',
  'user',
  'acl-rule',
  'ban',
  'stream',
  'retained-settings',
  'auto-subscription',
  'topic-rewrite',
  'connector',
  'rule',
  'secret',
  'setting',
  'client-quota',
  'operator',
  'api-token',
  'vhost',
  'amqp-user',
  'permission',
] as const;

type AuditedKind = (typeof AUDITED_KINDS)[number];

/** Two kinds of settings are left out: the dashboard's sessions, since a sign-in has an entry of its own, and the claims to the store. */
export function isUnauditedKey(key: object): boolean {
  return 'key' in key && (String(key.key).startsWith(SESSION_PREFIX) || key.key === STORE_CLAIMS_KEY.key);
}

/** Returns the event and the fields of the entry for a written or deleted record. */
export function recordOf<K extends AuditedKind>({ kind, key, record }: ChangeOf<K>): readonly [string, object] {
  if (record === null) return [`${kind}.deleted`, { key }];
  return [`${kind}.written`, { record: VALUE_FORMS[kind].masked?.(record) }];
}

/** Describes a command that came from outside the broker. @returns null if it is not audited. */
export function changedByCommand(command: Command): AuditedRequest | null {
  const shown = auditedCommand(command.kind, command);
  if (shown === null) return null;
  const { kind: _, ...fields }: Record<string, unknown> = { ...shown };
  const subject = fields.key ?? fields.value ?? fields.stream ?? fields.schema ?? fields;
  const expected = 'expected' in fields ? { expected: fields.expected } : {};
  const blocks = fields.hasBlocks === true ? { hasBlocks: true } : {};
  return { question: command.kind, ask: { ...subject, ...expected, ...blocks } };
}
