import type { IncomingMessage } from 'node:http';
import { type RequestOptions, request } from 'node:https';

const RESPONSE_BYTES_MAX = 64 * 1024 * 1024;

/** A response with a status other than 2xx. */
export class HttpError extends Error {
  readonly status: number;

  constructor(status: number, body: string) {
    super(reasonIn(body) ?? `HTTP ${status} ${body.slice(0, 200)}`);
    this.status = status;
  }
}

/** Kubernetes explains an error in `message`, the broker's API in `detail`, and its health routes in `checks`. */
function reasonIn(body: string): string | undefined {
  try {
    const { message, code, title, detail, checks } = JSON.parse(body);
    return message ?? checks?.[0]?.sentence ?? (detail === undefined ? undefined : `${code} ${title} ${detail}`.trim());
  } catch {
    return undefined;
  }
}

/** The deadline covers the whole exchange, so a silent peer cannot hold up the operator. @throws HttpError, or an error of the network. */
export async function requestJson(url: string, options: RequestOptions, body: object | undefined, deadlineMs: number): Promise<unknown> {
  const sent = body === undefined ? undefined : Buffer.from(JSON.stringify(body));
  const headers = { ...(sent && { 'content-type': 'application/json', 'content-length': sent.length }), ...options.headers };
  const outgoing = request(url, { ...options, headers } as RequestOptions);
  const timer = setTimeout(() => outgoing.destroy(new Error(`${outgoing.host} did not answer within ${deadlineMs} ms`)), deadlineMs);
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      outgoing.on('response', resolve).on('error', reject).end(sent),
    );
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of response) {
      bytes += chunk.length;
      if (bytes > RESPONSE_BYTES_MAX) throw new Error(`the response of ${outgoing.host} exceeds ${RESPONSE_BYTES_MAX} bytes`);
      chunks.push(chunk);
    }
    const text = Buffer.concat(chunks).toString();
    const { statusCode = 0 } = response;
    if (statusCode < 200 || statusCode > 299) throw new HttpError(statusCode, text);
    return JSON.parse(text);
  } finally {
    clearTimeout(timer);
  }
}

/** For `catch`: turns "not found" into null. */
export function nullIfAbsent(error: unknown): null {
  if (error instanceof HttpError && error.status === 404) return null;
  throw error;
}
