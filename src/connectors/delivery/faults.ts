import { unescape as unescapeQuery } from 'node:querystring';
import { parseConnectorUrl } from '../../base/connector-url.js';
import type { ConnectorPlan } from '../control/ports.js';
import { type Connection, Unavailable } from '../ports.js';

const NETWORK_CODES =
  /^(?:ECONN|EHOST|ENET|EPIPE$|ETIMEDOUT$|ENOTFOUND$|EAI_AGAIN$|EADDRNOTAVAIL$|EMFILE$|ENOSPC$|UND_ERR_(?:SOCKET|\w+_TIMEOUT))/;
/** Masking a shorter value would garble ordinary words, and so give it away. */
const SECRET_LENGTH_MIN = 4;
const CAUSES_MAX = 3;
const TEXT_LENGTH_MAX = 2000;

/** Whether waiting may cure the error. */
export function isOutage(error: unknown): boolean {
  return causesOf(error).some((cause) => cause instanceof Unavailable || ('code' in cause && NETWORK_CODES.test(String(cause.code))));
}

export function textOfFault(error: unknown): string {
  const messages = causesOf(error).map(({ message }) => message);
  return (
    messages.reduce((text, message) => (text.includes(message) ? text : text === '' ? message : `${text}: ${message}`), '') || String(error)
  );
}

function causesOf(error: unknown): Error[] {
  const causes: Error[] = [];
  for (let cause = error; cause instanceof Error && causes.length < CAUSES_MAX;) {
    causes.push(cause);
    cause = cause instanceof AggregateError ? cause.errors[0] : cause.cause;
  }
  return causes;
}

/** Removes a connector's secrets from a message, and shortens it. A server may repeat what it was sent, in the encodings of HTTP too. */
export function redactorOf({ definition, secretValues }: ConnectorPlan): (text: string) => string {
  const url = parseConnectorUrl(secretValues.url ?? definition.url);
  const secrets = Object.values(secretValues).flatMap((value) => [value, value.replace(/^\w+ /, '')]);
  const password = secretValues.password ?? decodeUrlPart(url?.password ?? '');
  if (password !== '') secrets.push(password, `${decodeUrlPart(url?.username ?? '')}:${password}`);
  if (url !== null && 'url' in secretValues)
    secrets.push(...[url.search.slice(1), ...url.pathname.split('/'), ...url.searchParams.values()].filter(({ length }) => length >= 8));
  const forms = secrets
    .filter(({ length }) => length >= SECRET_LENGTH_MIN)
    .flatMap((secret) => {
      const bytes = Buffer.from(secret);
      return [secret, JSON.stringify(secret).slice(1, -1), encodeURIComponent(bytes.toString()), bytes.toString('base64')];
    })
    .sort((a, b) => b.length - a.length);
  return (text) => forms.reduce((rest, form) => rest.replaceAll(form, '***'), text).slice(0, TEXT_LENGTH_MAX);
}

/** A percent sign that begins no escape stays as it is. */
export function decodeUrlPart(text: string): string {
  return unescapeQuery(text);
}

/** Settles like `work`, unless the signal or the time ends the wait first. */
export function within<Result>(work: Promise<Result>, timeoutMs: number | null, signal?: AbortSignal): Promise<Result> {
  return new Promise((resolve, reject) => {
    const settle = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', onAbort);
    };
    const fail = (error: unknown): void => {
      settle();
      reject(error);
    };
    const onAbort = (): void => fail(signal?.reason);
    const timer =
      timeoutMs === null ? undefined : setTimeout(() => fail(new Unavailable(`no answer within ${timeoutMs / 1000} s`)), timeoutMs);
    signal?.addEventListener('abort', onAbort);
    if (signal?.aborted) onAbort();
    work.then(resolve, reject).finally(settle);
  });
}

/** Uses a connection and closes it, also if it opens only after the time is over. */
export async function withConnection<Opened extends Connection, Result>(
  opening: Promise<Opened>,
  timeoutMs: number,
  signal: AbortSignal | undefined,
  use: (connection: Opened) => Promise<Result>,
): Promise<Result> {
  try {
    return await use(await within(opening, timeoutMs, signal));
  } finally {
    opening.then((connection) => connection.close()).catch(() => {}); // The caller has the error that matters.
  }
}
