import { z } from 'zod';

/*
  The questions that operators put to a running node. Each is written down once, and serves every way in:

    robust-ctl --control socket--+
    programs   --HTTP /api/v1----+--> checked by `asks` --> main: its answer (runtime/operators/answers) --> shards, catalogue
    programs   --gRPC------------+

  `runtime/operators/answers/all-answers.ts` lists them with their answers. The command of robust-ctl, with its flags and help, is derived
  from the name, `summary` and the descriptions in `asks`: see launcher/ctl/question-verb.ts.
*/

/** Where a question is asked over HTTP: below /api/v1, with fields of the question in braces. Other fields are the query of GET and DELETE, else the body. */
export interface HttpPlace {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** `/mqtt/clients/{clientId}` */
  readonly path: string;
  /** The path under which the route was released, if it has moved since. It keeps working. */
  readonly formerPath?: string;
}

/** A: what is asked, checked and with its defaults. R: what is answered, as JSON. */
export interface Question<A extends object, R extends object> {
  /** `mqtt-client-list` */
  readonly name: string;
  /** One sentence, for documentation. */
  readonly summary: string;
  readonly asks: z.ZodType<A>;
  /** As far as somebody looks at it: what a later server adds goes through. */
  readonly answers: z.ZodType<R>;
  /** Null: not over HTTP. */
  readonly http: HttpPlace | null;
}

/** Any of them, where their forms do not matter. */
export interface AnyQuestion {
  readonly name: string;
  readonly summary: string;
  readonly asks: z.ZodType;
  readonly answers: z.ZodType;
  readonly http: HttpPlace | null;
}

/** Longest page of a list. */
export const PAGE_MAX = 1000;
/** Of a place in a list: a client identifier and a filter may be in it, of 64 KiB each. */
const PLACE_LENGTH_MAX = 400_000;
/** Of a page that nobody gave a length. */
export const PAGE_DEFAULT = 50;

/** Of a list: which page. */
export interface PageAsk {
  /** `next` of the page before; empty: the first. */
  readonly after: string;
  readonly limit: number;
}

export const pageAsk: { readonly after: z.ZodType<string>; readonly limit: z.ZodType<number> } = {
  after: z.string().max(PLACE_LENGTH_MAX).default('').describe('The `next` value of the previous page'),
  limit: z.int().min(1).max(PAGE_MAX).default(PAGE_DEFAULT).describe('Maximum number of rows in the page'),
};

/** Names the shards that did not answer. Whatever they have is missing from the answer. */
export interface Silence {
  readonly silent: readonly number[];
  /** Only in a cluster: a name for each number of `silent`, such as `node n2` or `lane 3`. Names may repeat. */
  readonly silentNames?: readonly string[] | undefined;
}

export const silenceFields: { readonly silent: z.ZodType<number[]>; readonly silentNames: z.ZodOptional<z.ZodType<string[]>> } = {
  silent: z.array(z.int()),
  silentNames: z.array(z.string()).optional(),
};

/** A row that belongs to one node of a cluster. */
export interface OnNode {
  /** The name of the node. It is absent if the broker is a single node. */
  readonly node?: string | undefined;
}

export const nodeField: z.ZodOptional<z.ZodString> = z.string().optional();

/** A page of a list. It may have fewer rows than were asked for, or none, and yet not be the last. */
export interface Page<Row> extends Silence {
  readonly items: readonly Row[];
  /** Where to go on; null: this is the last. */
  readonly next: string | null;
}

export function pageOf<Row>(row: z.ZodType<Row>): z.ZodType<Page<Row>> {
  return z.looseObject({ items: z.array(row), next: z.string().nullable(), ...silenceFields });
}

/** A page that says how many rows all pages have, as far as shards answered. */
export interface CountedPage<Row> extends Page<Row> {
  readonly total: number;
}

export function countedPageOf<Row>(row: z.ZodType<Row>): z.ZodType<CountedPage<Row>> {
  return z.looseObject({ items: z.array(row), next: z.string().nullable(), total: z.int(), ...silenceFields });
}

/** Of what was changed: a sentence. */
export interface Done {
  readonly text: string;
}

export const DONE: z.ZodType<Done> = z.looseObject({ text: z.string() });

/** The tenant of who names none. */
export const tenantAsk: z.ZodType<string> = z.string().min(1).max(255).default('default').describe('Tenant');

/** The field `tenant` of a list that matches it as a pattern. Every such list must use this schema: see `takesTenantPattern`. */
export const tenantPatternAsk: z.ZodType<string> = z.string().max(65_535).default('').describe('Only this tenant; * and ? are wildcards');

/** Whether the question reads `tenant` as a pattern, so that the tenant of a restricted caller must be passed as a literal one. */
export function takesTenantPattern({ asks }: AnyQuestion): boolean {
  return asks instanceof z.ZodObject && asks.shape.tenant === tenantPatternAsk;
}
