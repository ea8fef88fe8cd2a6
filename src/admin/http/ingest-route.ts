import type { IncomingMessage } from 'node:http';
import { STATUS_CODES } from 'node:http';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { BrokerError } from '../../base/errors.js';
import type { AdminAccess, HttpSource } from '../ports.js';
import { AccessToken } from './access-token.js';
import { INGEST_BYTES_MAX, IngestRefusal, inflateBody, splitBody } from './ingest-body.js';
import { PROBLEM_TYPE, problem } from './problem.js';

/* POST /ingest/NAME takes messages for an HTTP source. Only the source's own token opens it, and that token opens nothing else. */

const REQUESTS_OF_SOURCE_MAX = 64;
const REQUESTS_MAX = 256;
/** Each message of a request gets a copy of its key. */
const KEY_BYTES_MAX = 256;

interface Ingest {
  readonly Params: { readonly name: string };
  readonly Querystring: Readonly<Record<string, unknown>>;
}

export function addIngestRoute(app: FastifyInstance, access: AdminAccess): void {
  const requests = new RequestsInFlight();
  app.register(async (scope) => {
    // The body stays unread until the request is admitted.
    scope.removeAllContentTypeParsers();
    scope.addContentTypeParser('*', (_request, _body, done) => done(null));
    scope.post<Ingest>('/ingest/:name', { config: { isOpenTo: () => true } }, async (request, reply) => {
      try {
        const { id } = await sourceOf(access, request);
        return { stored: await requests.run(id, () => store(access, request)) };
      } catch (error) {
        if (!(error instanceof IngestRefusal)) throw error;
        const { statusCode, message } = error;
        request.raw.resume();
        if (statusCode === 401) reply.header('www-authenticate', 'Bearer');
        if (statusCode === 429 || statusCode === 503) reply.header('retry-after', String(error.retryAfterSeconds));
        const title = STATUS_CODES[statusCode]?.toLowerCase() ?? '';
        return reply
          .code(statusCode)
          .type(PROBLEM_TYPE)
          .send(problem(statusCode, title, message));
      }
    });
  });
}

/** An unknown source gets the same answer as a wrong token, so that nobody can probe for names. */
async function sourceOf(access: AdminAccess, request: FastifyRequest<Ingest>): Promise<HttpSource> {
  const [, given = ''] = /^Bearer +(\S+)$/i.exec(request.headers.authorization ?? '') ?? [];
  const source = (await access.httpSource?.(parameterOf(request, 'tenant'), request.params.name)) ?? null;
  const isAdmitted = new AccessToken(source?.token ?? '').admits(given);
  if (source === null || !isAdmitted) throw new IngestRefusal(401, 'there is no HTTP source with this name and this bearer token');
  if (source.isPaused) throw new IngestRefusal(503, 'the source is paused');
  return source;
}

async function store(access: AdminAccess, request: FastifyRequest<Ingest>): Promise<number> {
  const { headers, raw, ip: address } = request;
  // A closed socket has no address, so bans could not be checked.
  if (address === undefined) throw new IngestRefusal(400, 'the connection was closed');
  const key = parameterOf(request, 'key');
  if (Buffer.byteLength(key ?? '') > KEY_BYTES_MAX) throw new IngestRefusal(400, `the key has more than ${KEY_BYTES_MAX} bytes`);
  const body = await inflateBody(await readBody(raw), headers['content-encoding']);
  const { values, contentType } = splitBody(body, headers['content-type'] ?? null);
  const source = await sourceOf(access, request); // A body may come long after its headers.
  const refusal = values.length === 0 ? null : await source.push(values, key, contentType, address).catch(refuseForNow);
  if (refusal === null) return values.length;
  if (typeof refusal === 'string') throw new IngestRefusal(400, refusal);
  if (refusal.check === 'bans') throw new IngestRefusal(403, 'the address is banned');
  throw new IngestRefusal(429, 'a message or byte rate is exceeded', Math.ceil(refusal.waitMs / 1000));
}

function refuseForNow(error: unknown): never {
  throw error instanceof BrokerError ? new IngestRefusal(503, error.message) : error;
}

async function readBody(request: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    for await (const chunk of request.iterator({ destroyOnReturn: false })) {
      length += chunk.length;
      if (length > INGEST_BYTES_MAX) break;
      chunks.push(chunk);
    }
  } catch {
    throw new IngestRefusal(400, 'the body was cut off');
  }
  if (length > INGEST_BYTES_MAX) throw new IngestRefusal(413, 'the body has more than 1 MiB');
  return Buffer.concat(chunks);
}

function parameterOf({ query }: FastifyRequest<Ingest>, name: string): string | null {
  const value = query[name] ?? null;
  if (value !== null && typeof value !== 'string') throw new IngestRefusal(400, `the parameter ${name} is given more than once`);
  return value;
}

/** A request counts until its messages are flushed, even if its client has left. */
class RequestsInFlight {
  readonly #bySource = new Map<string, number>();
  #total = 0;

  async run<T>(source: string, work: () => Promise<T>): Promise<T> {
    if (this.#total === REQUESTS_MAX || this.#bySource.get(source) === REQUESTS_OF_SOURCE_MAX)
      throw new IngestRefusal(429, 'too many requests are in flight; send more messages in each');
    this.#count(source, 1);
    return await work().finally(() => this.#count(source, -1));
  }

  #count(source: string, change: number): void {
    const count = (this.#bySource.get(source) ?? 0) + change;
    if (count === 0) this.#bySource.delete(source);
    else this.#bySource.set(source, count);
    this.#total += change;
  }
}
