import * as z from 'zod';
import { shownPartOfUrl } from '../../base/connector-url.js';
import type { ConnectorKind } from '../../connectors/control/ports.js';
import { CONNECTOR_NAME } from '../../settings/connector-names.js';
import { NOT_SHOWN } from '../../telemetry/audit/not-shown.js';
import {
  CONFINED_ASK,
  CONNECTOR_DETAILS,
  CONNECTOR_ROW,
  CONNECTOR_SAVED,
  CONNECTOR_TEST,
  DEAD_LETTER_ROW,
  NAME_ASK,
  TABLE_PROPOSAL,
  TENANT_LIST_ASK,
  TYPE_ROW,
} from './connector-forms.js';
import { type AskOf, DONE, defineQuestion, expectedAsk, type HttpPlace, pageAsk, pageOf } from './question.js';
import { secret } from './secret-fields.js';

/* Sinks and sources have the same questions. */

const text = (max: number, meaning: string) => z.string().max(max).optional().describe(meaning);
const table = (meaning: string) => z.record(z.string(), z.string().max(65_536).nullable()).optional().describe(meaning);

/** The audit log shows which options were given. An odd name is hidden, because it may be a mistyped pair of name and value. */
function namesInTable(value: unknown): string[] | null {
  if (typeof value !== 'object' || value === null) return null;
  return Object.keys(value).map((name) => (/^[\w.-]+$/.test(name) ? name : NOT_SHOWN));
}

const TARGET = {
  ...NAME_ASK,
  name: CONNECTOR_NAME.describe('Name'),
  isConfined: CONFINED_ASK,
  url: secret(text(8192, 'URL of the other system; a password in it is stored as a secret'), shownPartOfUrl),
  isUrlSecret: z.boolean().optional().describe('Store the whole URL as a secret; by default that is done if it seems to contain a token'),
  options: secret(table('Options of the type; null removes one'), namesInTable),
  secrets: secret(table('Names of secrets, by what they stand for: password, url or a secret option; null removes one'), namesInTable),
};
const INPUT = {
  filters: z.array(z.string().min(1).max(4096)).max(100).optional().describe('Topic filters of the messages to write'),
  streams: z.array(z.string().min(1).max(249)).max(100).optional().describe('Streams to write'),
  sql: text(49_152, 'SQL that selects messages and turns them into rows'),
  rule: text(255, 'Name of a rule, instead of SQL'),
  until: text(64, 'Leave out records from this time on: now, an age such as 1h, a date and time, or never'),
};
const from = text(64, 'Where to begin: now, earliest, an age such as 7d, or a date and time');
const shouldTest = z.boolean().default(true).describe('Test the connection first, and change nothing if that fails');
const isPaused = z.boolean().optional().describe('Create it paused');
// This is no secret, but the released audit entries hide it.
const withDeadLetters = secret(z.boolean().optional().describe('Delete it even if dead letters wait; they are lost'));
const NAMED = z.strictObject(NAME_ASK);
const DEAD_LETTERS = z.strictObject({
  ...NAME_ASK,
  through: z.int().min(0).optional().describe('Only the dead letters up to this number; all by default'),
});

function questionsOf<Kind extends ConnectorKind>(kind: Kind) {
  const isSink = kind === 'sink';
  const head = <Verb extends string>(verb: Verb, method: HttpPlace['method'], below: string, summary: string) => ({
    name: `${kind}-${verb}` as const,
    summary,
    http: { method, path: `/${kind}s${below}` },
  });
  // The fields that only sinks have are all optional, so both kinds can share one type.
  const form = <Both extends z.ZodRawShape, Sink extends z.ZodRawShape>(both: Both, ofSink: Sink) =>
    z.strictObject(isSink ? { ...both, ...ofSink } : both) as z.ZodObject<Both & Sink>;
  return {
    list: defineQuestion({
      ...head('list', 'GET', '', `Lists ${kind}s with their state and lag`),
      asks: TENANT_LIST_ASK,
      answers: pageOf(CONNECTOR_ROW),
      role: 'viewer',
      tenantScope: 'own',
      isAudited: false,
    }),
    show: defineQuestion({
      ...head('show', 'GET', '/{name}', `Shows the definition and state of a ${kind}`),
      asks: NAMED,
      answers: CONNECTOR_DETAILS,
      role: 'viewer',
      tenantScope: 'own',
      isAudited: false,
    }),
    types: defineQuestion({
      name: `${kind}-type-list` as const,
      summary: `Lists the types of ${kind}s with their options`,
      http: { method: 'GET', path: `/${kind}-types` },
      asks: z.strictObject(pageAsk),
      answers: pageOf(TYPE_ROW),
      role: 'viewer',
      tenantScope: 'any',
      isAudited: false,
    }),
    create: defineQuestion({
      ...head('create', 'POST', '', `Creates a ${kind}`),
      asks: form({ ...TARGET, shouldTest, isPaused }, { ...INPUT, from }),
      answers: CONNECTOR_SAVED,
      role: 'admin',
      tenantScope: 'own',
      isAudited: true,
    }),
    update: defineQuestion({
      ...head('update', 'PUT', '/{name}', `Changes a ${kind} and keeps its position`),
      asks: form({ ...TARGET, shouldTest, expected: expectedAsk }, INPUT),
      answers: CONNECTOR_SAVED,
      role: 'admin',
      tenantScope: 'own',
      isAudited: true,
    }),
    test: defineQuestion({
      ...head('test', 'POST', '/{name}/test', `Tests the connection of a ${kind}, also of one that is not saved yet`),
      asks: form(TARGET, { ...INPUT, from }),
      answers: CONNECTOR_TEST,
      role: 'admin',
      tenantScope: 'own',
      isAudited: true,
    }),
    pause: defineQuestion({
      ...head('pause', 'POST', '/{name}/pause', `Pauses a ${kind}`),
      asks: NAMED,
      answers: DONE,
      role: 'operator',
      tenantScope: 'own',
      isAudited: true,
    }),
    resume: defineQuestion({
      ...head('resume', 'POST', '/{name}/resume', `Resumes a paused ${kind}`),
      asks: NAMED,
      answers: DONE,
      role: 'operator',
      tenantScope: 'own',
      isAudited: true,
    }),
    reset: defineQuestion({
      ...head('reset', 'POST', '/{name}/reset', isSink ? 'Makes a sink begin again at a given time' : 'Makes a source forget its position'),
      asks: form(NAME_ASK, { from, until: INPUT.until }),
      answers: DONE,
      role: 'admin',
      tenantScope: 'own',
      isAudited: true,
    }),
    delete: defineQuestion({
      ...head('delete', 'DELETE', '/{name}', `Deletes a ${kind} with its position`),
      asks: z.strictObject({ ...NAME_ASK, withDeadLetters }),
      answers: DONE,
      role: 'admin',
      tenantScope: 'own',
      isAudited: true,
    }),
    deadLetters: defineQuestion({
      ...head('dead-letter-list', 'GET', '/{name}/dead-letters', `Lists the waiting dead letters of a ${kind}`),
      asks: z.strictObject({ ...NAME_ASK, ...pageAsk }),
      answers: pageOf(DEAD_LETTER_ROW),
      role: 'viewer',
      tenantScope: 'own',
      isAudited: false,
    }),
    discard: defineQuestion({
      ...head('discard', 'DELETE', '/{name}/dead-letters', `Gives up the dead letters of a ${kind}`),
      asks: DEAD_LETTERS,
      answers: DONE,
      role: 'admin',
      tenantScope: 'own',
      isAudited: true,
    }),
  };
}

export const SINKS = questionsOf('sink');
export const SOURCES = questionsOf('source');
/** A new connector, or a change. Absent fields stay, tables are merged, and any of filters, streams, sql and rule replaces the input. */
export type ConnectorAsk = AskOf<typeof SINKS.test>;
export type SaveAsk = AskOf<typeof SINKS.create>;
export type ResetAsk = AskOf<typeof SINKS.reset>;
export type DeleteAsk = AskOf<typeof SINKS.delete>;
export type ConnectorQuestions = ReturnType<typeof questionsOf<ConnectorKind>>;

export const SINK_PROPOSE_TABLE = defineQuestion({
  name: 'sink-propose-table',
  summary: 'Proposes a CREATE TABLE statement for the recent messages of a sink, also of one that is not saved yet',
  asks: SINKS.test.asks,
  answers: TABLE_PROPOSAL,
  http: { method: 'POST', path: '/sinks/{name}/propose-table' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const SINK_SKIP = defineQuestion({
  name: 'sink-skip',
  summary: 'Makes a dead letter of the record at which a sink is stuck',
  asks: NAMED,
  answers: DONE,
  http: { method: 'POST', path: '/sinks/{name}/skip' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});

export type RetryAsk = AskOf<typeof SINK_RETRY>;

export const SINK_RETRY = defineQuestion({
  name: 'sink-retry',
  summary: 'Tries the dead letters of a sink again',
  asks: DEAD_LETTERS.extend({
    isForced: z.boolean().optional().describe('Write them even if the sink cannot rule out that they overwrite newer values'),
  }),
  answers: DONE,
  http: { method: 'POST', path: '/sinks/{name}/dead-letters/retry' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});
