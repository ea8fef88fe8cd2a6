import { z } from 'zod';
import type { ConnectorKind, ConnectorName, TypeDescription } from '../../connectors/control/ports.js';
import { CONNECTOR_NAME } from '../../settings/connector-names.js';
import {
  CONFINED_ASK,
  CONNECTOR_DETAILS,
  CONNECTOR_ROW,
  CONNECTOR_SAVED,
  CONNECTOR_TEST,
  type ConnectorDetails,
  type ConnectorRow,
  type ConnectorSaved,
  type ConnectorTest,
  DEAD_LETTER_ROW,
  type DeadLetterRow,
  NAME_ASK,
  TENANT_LIST_ASK,
  type TenantListAsk,
  TYPE_ROW,
} from './connector-forms.js';
import { DONE, type Done, type HttpPlace, type Page, type PageAsk, pageAsk, pageOf, type Question } from './question.js';

/* Sinks and sources have the same questions. */

/** A new connector, or a change. What is absent stays as it is. The fields from `filters` on are only for sinks. */
export interface ConnectorAsk extends ConnectorName {
  readonly isConfined: boolean;
  readonly url?: string | undefined;
  readonly isUrlSecret?: boolean | undefined;
  /** These are merged into those that it has. Null removes an entry. */
  readonly options?: Readonly<Record<string, string | null>> | undefined;
  readonly secrets?: Readonly<Record<string, string | null>> | undefined;
  /** Any of these four replaces the whole input. */
  readonly filters?: readonly string[] | undefined;
  readonly streams?: readonly string[] | undefined;
  readonly sql?: string | undefined;
  readonly rule?: string | undefined;
  readonly from?: string | undefined;
  readonly until?: string | undefined;
}

export interface SaveAsk extends ConnectorAsk {
  readonly shouldTest: boolean;
  readonly isPaused?: boolean | undefined;
}

export interface ResetAsk extends ConnectorName, Pick<ConnectorAsk, 'from' | 'until'> {}

export interface DeleteAsk extends ConnectorName {
  readonly withDeadLetters?: boolean | undefined;
}

export interface DeadLettersAsk extends ConnectorName {
  readonly through?: number | undefined;
}

export interface ConnectorQuestions {
  readonly list: Question<TenantListAsk, Page<ConnectorRow>>;
  readonly show: Question<ConnectorName, ConnectorDetails>;
  readonly types: Question<PageAsk, Page<TypeDescription>>;
  readonly create: Question<SaveAsk, ConnectorSaved>;
  readonly update: Question<SaveAsk, ConnectorSaved>;
  readonly test: Question<ConnectorAsk, ConnectorTest>;
  readonly pause: Question<ConnectorName, Done>;
  readonly resume: Question<ConnectorName, Done>;
  readonly reset: Question<ResetAsk, Done>;
  readonly delete: Question<DeleteAsk, Done>;
  readonly deadLetters: Question<ConnectorName & PageAsk, Page<DeadLetterRow>>;
  readonly discard: Question<DeadLettersAsk, Done>;
}

const text = (max: number, meaning: string) => z.string().max(max).optional().describe(meaning);
const table = (meaning: string) => z.record(z.string(), z.string().max(65_536).nullable()).optional().describe(meaning);

const TARGET = {
  ...NAME_ASK,
  name: CONNECTOR_NAME.describe('Name'),
  isConfined: CONFINED_ASK,
  url: text(8192, 'URL of the other system; a password in it is stored as a secret'),
  isUrlSecret: z.boolean().optional().describe('Store the whole URL as a secret; by default that is done if it seems to contain a token'),
  options: table('Options of the type; null removes one'),
  secrets: table('Names of secrets, by what they stand for: password, url or a secret option; null removes one'),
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
const withDeadLetters = z.boolean().optional().describe('Delete it even if dead letters wait; they are lost');
const NAMED = z.strictObject(NAME_ASK);
const DEAD_LETTERS = z.strictObject({
  ...NAME_ASK,
  through: z.int().min(0).optional().describe('Only the dead letters up to this number; all by default'),
});

function questionsOf(kind: ConnectorKind): ConnectorQuestions {
  const isSink = kind === 'sink';
  const head = (verb: string, method: HttpPlace['method'], below: string, summary: string) => ({
    name: `${kind}-${verb}`,
    summary,
    http: { method, path: `/${kind}s${below}` },
  });
  const form = <Both extends z.ZodRawShape, Sink extends z.ZodRawShape>(both: Both, ofSink: Sink) =>
    isSink ? z.strictObject({ ...both, ...ofSink }) : z.strictObject(both);
  return {
    list: { ...head('list', 'GET', '', `Lists ${kind}s with their state and lag`), asks: TENANT_LIST_ASK, answers: pageOf(CONNECTOR_ROW) },
    show: { ...head('show', 'GET', '/{name}', `Shows the definition and state of a ${kind}`), asks: NAMED, answers: CONNECTOR_DETAILS },
    types: {
      name: `${kind}-type-list`,
      summary: `Lists the types of ${kind}s with their options`,
      http: { method: 'GET', path: `/${kind}-types` },
      asks: z.strictObject(pageAsk),
      answers: pageOf(TYPE_ROW),
    },
    create: {
      ...head('create', 'POST', '', `Creates a ${kind}`),
      asks: form({ ...TARGET, shouldTest, isPaused }, { ...INPUT, from }),
      answers: CONNECTOR_SAVED,
    },
    update: {
      ...head('update', 'PUT', '/{name}', `Changes a ${kind} and keeps its position`),
      asks: form({ ...TARGET, shouldTest }, INPUT),
      answers: CONNECTOR_SAVED,
    },
    test: {
      ...head('test', 'POST', '/{name}/test', `Tests the connection of a ${kind}, also of one that is not saved yet`),
      asks: form(TARGET, { ...INPUT, from }),
      answers: CONNECTOR_TEST,
    },
    pause: { ...head('pause', 'POST', '/{name}/pause', `Pauses a ${kind}`), asks: NAMED, answers: DONE },
    resume: { ...head('resume', 'POST', '/{name}/resume', `Resumes a paused ${kind}`), asks: NAMED, answers: DONE },
    reset: {
      ...head('reset', 'POST', '/{name}/reset', isSink ? 'Makes a sink begin again at a given time' : 'Makes a source forget its position'),
      asks: form(NAME_ASK, { from, until: INPUT.until }),
      answers: DONE,
    },
    delete: {
      ...head('delete', 'DELETE', '/{name}', `Deletes a ${kind} with its position`),
      asks: z.strictObject({ ...NAME_ASK, withDeadLetters }),
      answers: DONE,
    },
    deadLetters: {
      ...head('dead-letter-list', 'GET', '/{name}/dead-letters', `Lists the waiting dead letters of a ${kind}`),
      asks: z.strictObject({ ...NAME_ASK, ...pageAsk }),
      answers: pageOf(DEAD_LETTER_ROW),
    },
    discard: {
      ...head('discard', 'DELETE', '/{name}/dead-letters', `Gives up the dead letters of a ${kind}`),
      asks: DEAD_LETTERS,
      answers: DONE,
    },
  };
}

export const SINKS: ConnectorQuestions = questionsOf('sink');
export const SOURCES: ConnectorQuestions = questionsOf('source');

export const SINK_RETRY: Question<DeadLettersAsk, Done> = {
  name: 'sink-retry',
  summary: 'Tries the dead letters of a sink again',
  asks: DEAD_LETTERS,
  answers: DONE,
  http: { method: 'POST', path: '/sinks/{name}/dead-letters/retry' },
};
