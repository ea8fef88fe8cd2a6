import * as z from 'zod';
import type { OperatorRole } from '../../metadata/ports.js';
import type { DeepReadonly, Infer, InferFields } from '../../settings/infer.js';

/*
  A question is the definition of one admin operation. Its HTTP route, its OpenAPI entry, its command in robust-ctl, the rights that it needs
  and its audit entry all follow from it. ../README.md shows how to add one.
*/

/** Where a question is asked over HTTP: below /api/v1, with fields of the question in braces. Other fields are the query of GET and DELETE, else the body. */
export interface HttpPlace {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** `/mqtt/clients/{clientId}` */
  readonly path: string;
}

/** The rights that a caller of the HTTP API needs. */
export interface Need {
  /** The lowest role that is allowed. */
  readonly role: OperatorRole;
  /**
   * The treatment of a caller that is restricted to one tenant.
   * - `own`: the field `tenant` is set to the caller's, and the answer must stay within it. A field `isConfined` is set to true.
   * - `any`: the caller is admitted, because the response has no data of any single tenant.
   * - `none`: the caller is refused.
   */
  readonly tenantScope: 'own' | 'any' | 'none';
}

/** `A` is the request after parsing, with its defaults, and `Input` is the request as a caller writes it. `R` is the JSON response. */
export interface Question<A extends object, R extends object, Name extends string = string, Input = unknown> extends Need {
  /** `mqtt-client-list` */
  readonly name: Name;
  /** One sentence, for documentation. */
  readonly summary: string;
  readonly asks: z.ZodType<A, Input>;
  /** Build it with `openObject`. The descriptions of its fields appear in the OpenAPI document. */
  readonly answers: z.ZodType<R>;
  /** Null if only the control socket and gRPC serve it. */
  readonly http: HttpPlace | null;
  /** Whether each call is written to the audit log. Mark the fields of `asks` that must not appear there with `secret`. */
  readonly isAudited: boolean;
  /** A node with only the role meta has no audit log, and refuses an audited operation unless this is set. */
  readonly isAllowedWithoutAuditLog?: boolean;
  /** The field that names a stream, `stream` by default. A restricted caller may not name the stream that all tenants share. */
  readonly streamField?: string;
}

/** Infers the types of a question from its name and schemas, and makes them read-only. */
export function defineQuestion<A extends object, R extends object, Name extends string, Input>(
  question: Question<A, R, Name, Input>,
): Question<DeepReadonly<A>, DeepReadonly<R>, Name, DeepReadonly<Input>>;
export function defineQuestion(question: AnyQuestion): AnyQuestion {
  return question;
}

/** A call of an operation, as the control socket and `/api/control` carry it. Its fields are not validated yet. */
export interface NodeQuestion {
  readonly verb: 'ask';
  readonly question: string;
  readonly ask: unknown;
}

export type AskOf<Q extends AnyQuestion> = z.output<Q['asks']>;
export type AnswerOf<Q extends AnyQuestion> = z.output<Q['answers']>;

/**
 * An object in a response. Parsing keeps unknown fields, which a newer server may send. The type has only the declared fields, whereas the
 * type of `z.looseObject` would accept any misspelt name.
 */
export function openObject<Fields extends z.ZodRawShape>(fields: Fields): z.ZodObject<Fields> {
  return z.looseObject(fields);
}

/** Any of them, where their forms do not matter. */
export interface AnyQuestion extends Omit<Question<object, object>, 'asks' | 'answers'> {
  readonly asks: z.ZodType;
  readonly answers: z.ZodType;
}

/** Longest page of a list. */
export const PAGE_MAX = 1000;
/** A position in a list may contain a client identifier and a topic filter, of 64 KiB each. */
const PLACE_LENGTH_MAX = 400_000;
export const PAGE_DEFAULT = 50;

export const pageAsk = {
  after: z.string().max(PLACE_LENGTH_MAX).default('').describe('The `next` value of the previous page'),
  limit: z.int().min(1).max(PAGE_MAX).default(PAGE_DEFAULT).describe('Maximum number of rows in the page'),
};
export type PageAsk = InferFields<typeof pageAsk>;

export const silentField = z.array(z.int()).describe('Shards that did not answer; their data is missing from the response');

export const silenceFields = {
  silent: silentField,
  silentNames: z.array(z.string()).optional().describe('Only in a cluster: a name for each of `silent`, such as `node n2` or `lane 3`'),
};
export type Silence = InferFields<typeof silenceFields>;

export const nodeField = z.string().optional().describe('Name of the node; absent if the broker is a single node');
/** A row that belongs to one node of a cluster. */
export type OnNode = InferFields<{ node: typeof nodeField }>;

export const nextField = z.string().nullable().describe('The `after` value of the next page; null on the last page');

/** A page of a list. It may have fewer rows than were asked for, or none, and yet not be the last. */
export interface Page<Row> extends Silence {
  readonly items: readonly Row[];
  readonly next: string | null;
}

export function pageOf<Row>(row: z.ZodType<Row>): z.ZodType<Page<Row>> {
  return openObject({ items: z.array(row), next: nextField, ...silenceFields });
}

export interface CountedPage<Row> extends Page<Row> {
  readonly total: number;
}

const totalField = z.int().describe('Number of rows on all pages, from the shards that answered');

export function countedPageOf<Row>(row: z.ZodType<Row>): z.ZodType<CountedPage<Row>> {
  return openObject({ items: z.array(row), next: nextField, total: totalField, ...silenceFields });
}

export const DONE = openObject({ text: z.string().describe('A sentence that says what was changed') });
export type Done = Infer<typeof DONE>;

export const revisionField = z.int().optional().describe('Rises with each change; pass it as `expected` to detect a concurrent one');
export const expectedAsk = z.int().min(1).optional().describe('Fail unless the object still has this revision');

export const tenantAsk = z.string().min(1).max(255).default('default').describe('Tenant');

/** The field `tenant` of a list that matches it as a pattern. Every such list must use this schema: see `takesTenantPattern`. */
export const tenantPatternAsk = z.string().max(65_535).default('').describe('Only this tenant; * and ? are wildcards');

/** Whether the question reads `tenant` as a pattern, so that the tenant of a restricted caller must be passed as a literal one. */
export function takesTenantPattern({ asks }: AnyQuestion): boolean {
  return asks instanceof z.ZodObject && asks.shape.tenant === tenantPatternAsk;
}

/* The fields of a deletion that can be spread over several requests. */

export const resumeAsk = z
  .string()
  .max(64)
  .optional()
  .describe('Respond after about two seconds: empty in the first request, then the `resume` of the last response');
export const resumeField = z.string().optional().describe('Present if the deletion is incomplete; repeat the request with it');
