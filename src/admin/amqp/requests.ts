import * as z from 'zod';
import { BrokerError } from '../../base/errors.js';
import { patternOfTenant } from '../../base/tenant-patterns.js';
import type { InVhost, JsonTable } from '../../protocols/amqp/operator/ports.js';
import { PAGE_MAX, type Page, type PageAsk, type Question } from '../questions/question.js';
import { type Ask, badRequest, type ManagementCall } from './route.js';

/* Reading the bodies of requests, and reading whole lists. */

/** RabbitMQ's lists have no limit. Ours refuse to hold more rows than this in memory. */
const ROWS_MAX = 250_000;

/** Tools such as rabbitmqadmin send numbers and booleans as strings, and Erlang writes an empty object as an empty list. */
export const LOOSE_FLAG: z.ZodType<boolean> = z.preprocess(
  (value) => (value === 'true' ? true : value === 'false' ? false : value),
  z.boolean(),
);
export const LOOSE_WHOLE: z.ZodType<number> = z.preprocess(
  (value) => (typeof value === 'string' && /^-?\d+$/.test(value) ? Number(value) : value),
  z.int(),
);
export const LOOSE_TABLE: z.ZodType<JsonTable> = z.preprocess(
  (value) => (value === null || (Array.isArray(value) && value.length === 0) ? {} : value),
  z.record(z.string(), z.unknown(), 'expected an object'),
);

/** @throws ManagementError 400. */
export function bodyOf<Body>({ body }: ManagementCall, form: z.ZodType<Body>): Body {
  const { data, error } = form.safeParse(body);
  if (error === undefined) return data;
  throw badRequest(faultsOf(error));
}

/** @param within the path of the value that was checked. */
export function faultsOf({ issues }: z.ZodError, within: readonly PropertyKey[] = []): string {
  const texts = issues.slice(0, 5).map(({ path, message }) => {
    const place = [...within, ...path].map((part) => (typeof part === 'number' ? `[${part}]` : `.${String(part)}`)).join('');
    const said = message.replace(/^Invalid input: /, '').replace(/^expected \w+, received undefined$/, 'is missing');
    return place === '' ? said : `${place.replace(/^\./, '')}: ${said}`;
  });
  return `${texts.join('; ')}${issues.length > texts.length ? `; and ${issues.length - texts.length} more` : ''}`;
}

/** The tenant of the vhost in the path, and the user whose permissions apply. */
export function acting({ vhosts: [{ tenant }], user }: ManagementCall): { readonly tenant: string; readonly user: string } {
  return { tenant, user: user.key };
}

/** Reads all pages of a list. @throws BrokerError RMQ-1033. */
export async function readAll<A extends PageAsk, Row>(
  ask: Ask,
  question: Question<A, Page<Row>>,
  fields: Partial<NoInfer<A>>,
): Promise<Row[]> {
  const rows: Row[] = [];
  for (let after: string | null = ''; after !== null;) {
    const page: Page<Row> = await ask(question, { ...fields, after, limit: PAGE_MAX });
    rows.push(...page.items);
    after = page.next;
    if (rows.length > ROWS_MAX)
      throw new BrokerError('RMQ-1033', `(the list has more than ${ROWS_MAX} rows; ask for one vhost, or use the pages of /api/v1/amqp)`);
  }
  return rows;
}

/** Reads the rows of the vhosts of a call. */
export async function readVisible<A extends PageAsk & { readonly tenant: string }, Row extends InVhost>(
  { ask, vhosts }: ManagementCall,
  question: Question<A, Page<Row>>,
  fields: Partial<NoInfer<A>> = {},
): Promise<Row[]> {
  if (vhosts.length === 0) return [];
  const visible = new Set(vhosts.map(({ tenant }) => tenant));
  const rows = await readAll(ask, question, { ...fields, tenant: vhosts.length === 1 ? patternOfTenant(vhosts[0].tenant) : '' });
  return rows.filter(({ tenant }) => visible.has(tenant));
}
