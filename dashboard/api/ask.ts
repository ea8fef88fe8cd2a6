import { t } from '../texts/texts.js';
import { withoutCommandLine, withoutErlang } from './error-texts.js';
import type { Checked, FieldsOf, Operation, ResponseOf } from './fields.js';
import { ROUTES } from './operations.js';
import { onAnswer, onSilence } from './presence.js';

/*
  Calls the HTTP API of the node that served this page. Names, fields and responses are those of `src/admin/questions`:

    const { items } = await ask('client-list', { sort: 'drops' });
*/

/** Why a request has no answer, as the server says it (RFC 9457). Status 0: the server did not answer. */
export class Problem extends Error {
  readonly status: number;
  readonly code: string;
  /** What to do about it. */
  readonly hint: string;

  constructor(status: number, message: string, code = '', hint = '') {
    super(message);
    this.status = status;
    this.code = code;
    this.hint = hint;
  }

  /** The problem as a form shows it, with advice that can be followed there. Only signing in may need a command. */
  inForm(): Problem {
    if (this.status === 401) return this;
    const hint = this.code === 'RMQ-1030' ? t.parts.conflict : withoutCommandLine(this.hint);
    return new Problem(this.status, withoutErlang(this.message), this.code, hint);
  }
}

const ANSWER_MS_MAX = 20_000;

/** Is told when the server wants to know who is there. */
let onSignedOut: () => void = () => {};

export function whenSignedOut(listener: () => void): void {
  onSignedOut = listener;
}

let selectedTenant: () => string = () => '';

/** @param source returns the tenant for requests that name none, '*' for all tenants, or '' to leave it to the server. */
export function takeTenantFrom(source: () => string): void {
  selectedTenant = source;
}

export interface HttpRequest {
  readonly method: string;
  readonly url: string;
  readonly body: string | null;
}

/** Puts each field into the path, the query or the body. A query omits null, false and empty fields, so the server's defaults apply. */
export function encodeRequest(name: Operation, fields: object): HttpRequest {
  const { method, path } = ROUTES[name];
  const rest = new Map<string, unknown>(Object.entries(fields));
  const query = new URLSearchParams();
  const filled = path.replace(/\{(\w+)\}/g, (_, field: string) => {
    const text = String(rest.get(field));
    rest.delete(field);
    if (!['', '.', '..', '/'].includes(text)) return encodeURIComponent(text.toWellFormed());
    // Browsers or proxies remove these segments from a path, so the API takes them from the query.
    query.set(field, text);
    return '-';
  });
  const hasBody = method === 'POST' || method === 'PUT';
  for (const [field, value] of hasBody ? [] : rest)
    if (value !== undefined && (value !== '' || (name === 'explain' && field === 'clientId')) && value !== null && value !== false)
      query.set(field, typeof value === 'object' ? JSON.stringify(value) : String(value));
  // Relative to /dashboard/, because a proxy may serve the node below a path.
  const url = `../api/v1${filled}${query.size === 0 ? '' : `?${query}`}`;
  return { method, url, body: hasBody ? JSON.stringify(Object.fromEntries(rest)) : null };
}

export function urlOf<Name extends Operation, const Given extends FieldsOf<Name>>(name: Name, fields: Checked<Name, Given>): string {
  return encodeRequest(name, fields).url;
}

/** @throws Problem, also when the server is away. */
export function ask<Name extends Operation, const Given extends FieldsOf<Name>>(
  name: Name,
  fields: Checked<Name, Given>,
  signal?: AbortSignal,
): Promise<ResponseOf<Name>> {
  return send(encodeRequest(name, fields), signal);
}

export async function send<R>({ url, ...options }: HttpRequest, stop?: AbortSignal): Promise<R> {
  const headers: Record<string, string> = options.body === null ? {} : { 'content-type': 'application/json' };
  if (selectedTenant() !== '') headers['robustmq-tenant'] = encodeURIComponent(selectedTenant());
  const tooLong = AbortSignal.timeout(ANSWER_MS_MAX);
  const signal = stop ? AbortSignal.any([stop, tooLong]) : tooLong;
  let answer: Response;
  let body: unknown;
  try {
    answer = await fetch(url, { ...options, headers, signal });
    body = await answer.json().catch(() => ({})); // 204 has none.
    stop?.throwIfAborted();
  } catch (error) {
    if (stop?.aborted) throw error;
    onSilence();
    throw new Problem(0, error instanceof Error ? error.message : String(error));
  }
  if (answer.ok) {
    onAnswer();
    return body as R;
  }
  if (answer.status === 401) onSignedOut();
  const { title = '', detail = '', code = '', hint = '' } = body as Record<string, string>;
  throw new Problem(answer.status, [title, detail].filter(Boolean).join(' ') || `HTTP ${answer.status}`, code, hint);
}
