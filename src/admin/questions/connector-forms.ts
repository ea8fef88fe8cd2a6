import { z } from 'zod';
import type {
  ConnectorDefinition,
  ConnectorName,
  ConnectorReport,
  InputFindings,
  Inspection,
  RecordPlace,
  TypeDescription,
} from '../../connectors/control/ports.js';
import { type Done, nodeField, type OnNode, type PageAsk, pageAsk, tenantAsk } from './question.js';

/* The forms that the questions about sinks, sources, rules and secrets share. No answer contains the value of a secret. */

/** A connector that no node reports is `starting`, and its numbers are 0. */
export interface ConnectorRow extends Omit<ConnectorReport, 'epoch' | 'partitions'>, Pick<ConnectorDefinition, 'url' | 'origin'>, OnNode {}

export interface ConnectorDetails
  extends ConnectorRow,
    Pick<ConnectorReport, 'partitions'>,
    Omit<ConnectorDefinition, 'resets' | 'retryBelow' | 'discardBelow'> {}

export interface Advice {
  readonly text: string;
  /** The command that cures it. It is empty if there is none. */
  readonly command: string;
}

export interface ConnectorTest extends Inspection {
  readonly advice: readonly Advice[];
}

export interface ConnectorSaved extends ConnectorTest, Done {}

export interface RecordExcerpt extends RecordPlace {
  readonly topic: string | null;
  readonly timestampMs: number;
  /** The first 4 KiB. */
  readonly payload: string;
  readonly encoding: 'text' | 'base64';
  readonly payloadBytes: number;
}

export interface DeadLetterRow extends RecordExcerpt {
  /** Its offset in the stream of dead letters. The place is that of the original record. */
  readonly number: number;
  readonly reason: string;
  readonly refusedAtMs: number;
}

export interface TenantListAsk extends PageAsk {
  /** Empty: all tenants. */
  readonly tenant: string;
}

export type Shape<T> = { readonly [Name in keyof T]-?: z.ZodType<T[Name]> };

export const TENANT_LIST_ASK: z.ZodType<TenantListAsk> = z.strictObject({
  ...pageAsk,
  tenant: z.string().max(255).default('').describe('Only this tenant; all tenants by default'),
});

export const NAME_ASK: Shape<ConnectorName> = { tenant: tenantAsk, name: z.string().min(1).max(255).describe('Name') };

/** The HTTP port sets it for operators of one tenant, whatever they send. */
export const CONFINED_ASK: z.ZodType<boolean> = z.boolean().default(false).describe('Act with the rights of an operator of one tenant');

export const ORIGIN: z.ZodType<ConnectorDefinition['origin']> = z.enum(['command', 'settings']);

const TEXTS = z.array(z.string());
const KIND = z.enum(['sink', 'source']);
const SENTENCE = z.looseObject({ text: z.string(), atMs: z.number() }).nullable();

const ROW = z.looseObject({
  ...{ tenant: z.string(), name: z.string(), id: z.string(), kind: KIND, type: z.string(), url: z.string(), origin: ORIGIN },
  state: z.enum(['starting', 'running', 'unavailable', 'misconfigured', 'paused', 'finished']),
  sinceMs: z.number(),
  node: nodeField,
  counts: z.looseObject({ records: z.number(), rows: z.number(), deadLetters: z.number(), missed: z.number() }),
  ...{ lag: z.number(), lagMs: z.number(), deadLettersWaiting: z.number(), lastError: SENTENCE, lastGap: SENTENCE },
});

const PARTITIONS = z.array(z.looseObject({ stream: z.string(), partition: z.int(), first: z.number(), next: z.number(), end: z.number() }));

export const CONNECTOR_REPORT: z.ZodType<ConnectorReport> = ROW.omit({ url: true, origin: true }).extend({
  epoch: z.number(),
  partitions: PARTITIONS,
});

export const CONNECTOR_ROW: z.ZodType<ConnectorRow> = ROW;

export const CONNECTOR_DETAILS: z.ZodType<ConnectorDetails> = ROW.extend({
  ...{ options: z.record(z.string(), z.string()), secrets: z.record(z.string(), z.string()), isRestricted: z.boolean() },
  ...{ filters: TEXTS, streams: TEXTS, sql: z.string(), rule: z.string(), fromMs: z.number(), untilMs: z.number().nullable() },
  partitions: PARTITIONS,
});

export const FINDINGS: Shape<InputFindings & Pick<ConnectorTest, 'advice'>> = {
  mistake: z.looseObject({ message: z.string(), line: z.int(), column: z.int() }).nullable(),
  ...{ filters: TEXTS, streams: TEXTS, usesOrigin: z.boolean(), notes: TEXTS },
  advice: z.array(z.looseObject({ text: z.string(), command: z.string() })),
};

const TEST = z.looseObject({ ...FINDINGS, type: z.string(), guarantee: z.string(), connectionFault: z.string().nullable() });

export const CONNECTOR_TEST: z.ZodType<ConnectorTest> = TEST;
export const CONNECTOR_SAVED: z.ZodType<ConnectorSaved> = TEST.extend({ text: z.string() });

export const EXCERPT: Shape<RecordExcerpt> = {
  ...{ stream: z.string(), partition: z.int(), offset: z.number(), topic: z.string().nullable(), timestampMs: z.number() },
  ...{ payload: z.string(), encoding: z.enum(['text', 'base64']), payloadBytes: z.number() },
};

export const DEAD_LETTER_ROW: z.ZodType<DeadLetterRow> = z.looseObject({
  ...EXCERPT,
  ...{ number: z.number(), reason: z.string(), refusedAtMs: z.number() },
});

export const TYPE_ROW: z.ZodType<TypeDescription> = z.looseObject({
  ...{ kind: KIND, name: z.string(), schemes: TEXTS, exampleUrl: z.string(), guarantee: z.string(), secretOptions: TEXTS },
  options: z.array(z.looseObject({ name: z.string(), description: z.string(), isRequired: z.boolean() })),
});
