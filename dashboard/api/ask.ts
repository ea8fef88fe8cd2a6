import type { Question } from '../../src/admin/questions/question.js';
import { onAnswer, onSilence } from './presence.js';

/*
  The HTTP API of the node that this page came from. Forms of answers are those of `src/admin/questions`:

    const { items } = await get<typeof CLIENT_LIST>('/mqtt/clients', { sort: 'drops' });
*/

/** What a question is answered with. An answer may also be named by its own type. */
export type AnswerOf<Q> = Q extends Question<infer _Asked, infer R> ? R : Q;

/** Fields of a question. Those that are undefined, false or empty are left out: the server has defaults for them. */
export type Fields = Readonly<Record<string, unknown>>;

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
}

const ANSWER_MS_MAX = 20_000;

/** Is told when the server wants to know who is there. */
let onSignedOut: () => void = () => {};

export function whenSignedOut(listener: () => void): void {
  onSignedOut = listener;
}

/**
 * Any text as one segment of a path for `urlOf`. Browsers remove the segments `.` and `..`, so these are marked to go into the query.
 * @param field the name of that segment in the API.
 */
export function part(text: string, field = 'name'): string {
  return text === '.' || text === '..' ? `{${field}=${text}}` : encodeURIComponent(text.toWellFormed());
}

export function urlOf(path: string, fields: Fields = {}): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(fields))
    if (value !== undefined && value !== '' && value !== null && value !== false) query.set(name, String(value));
  const plain = path.replace(/\{(\w+)=(\.+)\}/g, (_, field: string, dots: string) => {
    query.set(field, dots);
    return '-';
  });
  // Relative to /dashboard/, because a proxy may serve the node below a path.
  return `../api/v1${plain}${query.size === 0 ? '' : `?${query}`}`;
}

/** @throws Problem, also when the server is away. */
export function get<Q>(path: string, fields: Fields = {}, signal?: AbortSignal): Promise<AnswerOf<Q>> {
  return request(urlOf(path, fields), { signal: signal ?? null });
}

/** @throws Problem. */
export function change<Q>(method: 'POST' | 'PUT' | 'DELETE', path: string, fields: Fields = {}): Promise<AnswerOf<Q>> {
  if (method === 'DELETE') return request(urlOf(path, fields), { method });
  return request(urlOf(path), { method, headers: { 'content-type': 'application/json' }, body: JSON.stringify(fields) });
}

async function request<R>(url: string, options: RequestInit): Promise<R> {
  const tooLong = AbortSignal.timeout(ANSWER_MS_MAX);
  const signal = options.signal ? AbortSignal.any([options.signal, tooLong]) : tooLong;
  let answer: Response;
  let body: unknown;
  try {
    answer = await fetch(url, { ...options, signal });
    body = await answer.json().catch(() => ({})); // 204 has none.
    options.signal?.throwIfAborted();
  } catch (error) {
    if (options.signal?.aborted) throw error;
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
