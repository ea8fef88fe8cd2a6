import { Agent, request as httpRequest, type IncomingMessage } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import * as z from 'zod';
import type { NodeQuestion } from '../../../admin/questions/question.js';
import { BrokerError, describeError, systemCodeOf } from '../../../base/errors.js';
import { strictPem } from '../../../base/pem-file.js';
import { RemoteError } from '../../control-client.js';
import { ANSWER_BYTES_MAX, parseLine } from '../../control-wire.js';
import { printable } from '../columns.js';
import { fileText } from '../password-file.js';
import type { Terminal } from '../terminal.js';
import type { RemoteTarget } from './target.js';

const CONTROL_PATH = '/api/control';
/** A limit on silence instead of the whole time, so that a large page can cross a slow link. */
const SILENCE_MS_MAX = 30_000;
/** A connection that was idle for longer is not used again: the server may be closing it, and a change must never be sent twice. */
const IDLE_MS_MAX = 1000;

const IDENTITY = z.object({ name: z.string(), role: z.string(), tenant: z.string().nullable(), audited: z.array(z.string()) });
export type Identity = z.infer<typeof IDENTITY>;
const PROBLEM = z.object({ title: z.string(), detail: z.string(), code: z.string(), hint: z.string() });
const URL_CURE = "Check that the URL names the broker's HTTP port, and that the broker is not older than this robust-ctl";

interface StreamOptions {
  /** Makes the request a POST. An object is sent as JSON, and a string as plain text. */
  readonly body?: object | string;
  readonly signal?: AbortSignal;
  readonly silenceMsMax?: number;
}

/** The client of admin/http/control-routes.ts. It follows no redirect, so the token reaches only the server that the user named. */
export class RemoteBroker {
  readonly server: string;
  /** `context "prod" (https://mq.example.org:58080)`, or only the URL. */
  readonly label: string;
  /** The certificates to trust; undefined for those of Node.js. */
  readonly ca: string | undefined;
  readonly #token: string;
  readonly #terminal: Pick<Terminal, 'err'>;
  #agent: Agent | null = null;
  #usedAtMs = 0;
  #identity: Promise<Identity> | null = null;
  #isAnnounced = false;

  constructor({ name, server, token, caFile }: RemoteTarget, terminal: Pick<Terminal, 'err'>) {
    this.server = server;
    this.label = name === null ? server : `context "${name}" (${server})`;
    this.ca = caFile === null ? undefined : strictPem(fileText(caFile), 'certificate');
    if (this.ca?.includes('CERTIFICATE-----') === false)
      throw new BrokerError('RMQ-1056', `(${caFile} has no certificate)`, { cure: 'Pass a PEM file with --ca-file' });
    this.#token = token;
    this.#terminal = terminal;
  }

  /** The name, role and tenant of the token. @throws as `stream`. */
  identity(): Promise<Identity> {
    this.#identity ??= this.#read(IDENTITY, {});
    return this.#identity;
  }

  /** Names the broker on standard error, once. */
  announce(): void {
    if (!this.#isAnnounced) this.#terminal.err(`Acting on ${this.label}\n`);
    this.#isAnnounced = true;
  }

  /** @throws as `stream`. */
  async ask(request: NodeQuestion): Promise<unknown> {
    const { audited } = await this.identity();
    if (audited.includes(request.question)) this.announce();
    return await this.#read(z.unknown(), { body: request });
  }

  /** Yields the body of a successful response. @throws BrokerError RMQ-1009, RMQ-1032 or RMQ-1055; RemoteError with the server's refusal. */
  async *stream(path: string, options: StreamOptions): AsyncGenerator<Buffer> {
    try {
      const response = await this.#open(path, options);
      if (response.statusCode !== 200) throw this.#refusal(response.statusCode, await wholeText(response));
      yield* response;
    } catch (error) {
      throw error instanceof BrokerError || error instanceof RemoteError ? error : this.#failure(error);
    }
  }

  async #read<T>(schema: z.ZodType<T>, options: StreamOptions): Promise<T> {
    const body = parseLine(await wholeText(this.stream(CONTROL_PATH, options)), schema);
    if (body === null) throw new BrokerError('RMQ-1055', `at ${this.label}: the response has an unexpected format`, { cure: URL_CURE });
    return body;
  }

  #open(path: string, { body, signal, silenceMsMax = SILENCE_MS_MAX }: StreamOptions): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      let response: IncomingMessage | undefined;
      const request = httpRequest(this.server + path, {
        method: body === undefined ? 'GET' : 'POST',
        headers: { authorization: `Bearer ${this.#token}`, 'content-type': typeof body === 'string' ? 'text/plain' : 'application/json' },
        agent: this.#currentAgent(),
        timeout: silenceMsMax,
        signal,
      });
      request.on('response', (received) => {
        response = received;
        resolve(received);
      });
      request.on('timeout', () => (response ?? request).destroy(new Error(`no data for ${silenceMsMax / 1000} s`)));
      request.on('error', reject);
      request.end(typeof body === 'string' ? body : JSON.stringify(body));
    });
  }

  /** The idle connections of a replaced agent end by their timeout, and do not keep the process alive. */
  #currentAgent(): Agent {
    const options = { keepAlive: true, timeout: 2 * IDLE_MS_MAX };
    if (this.#agent === null || performance.now() - this.#usedAtMs > IDLE_MS_MAX)
      this.#agent = this.server.startsWith('https:')
        ? new HttpsAgent({ ...options, ca: this.ca, rejectUnauthorized: true })
        : new Agent(options);
    this.#usedAtMs = performance.now();
    return this.#agent;
  }

  #refusal(status: number | undefined, text: string): Error {
    if (status === 401)
      return new BrokerError('RMQ-1032', `at ${this.label}: the token is unknown, deleted or expired`, {
        cure: 'Ask an admin for a new one, from `robust-ctl token create`',
      });
    if (status === 413) return new RemoteError('RMQ-1036', new BrokerError('RMQ-1036', '(it is too large)').line);
    const problem = parseLine(text, PROBLEM);
    if (problem === null || (problem.code === '' && status === 404))
      return new BrokerError('RMQ-1055', `at ${this.label}: HTTP status ${status}`, { cure: URL_CURE });
    const { code, title, detail, hint } = problem;
    const message = code === '' ? `${title}: ${detail}` : `${code} ${title} ${detail}`.trimEnd();
    const line = hint === '' ? message : `${message}${message.includes('\n') ? '\n  ' : '. '}${hint}.`;
    return new RemoteError(code, line.split('\n').map(printable).join('\n'));
  }

  #failure(cause: unknown): BrokerError {
    const code = systemCodeOf(cause);
    const at = `at ${this.label}`;
    if (code === 'ECONNREFUSED')
      return new BrokerError('RMQ-1009', `${at}: the connection was refused`, {
        cure: "Check the URL, and the broker's http.host and http.port",
      });
    if (code === 'EPROTO')
      return new BrokerError('RMQ-1055', `${at}: the TLS handshake failed`, { cure: "Enable TLS on the broker's HTTP port" });
    const detail = `${at}: ${printable(describeError(cause) || code)}`;
    if (/SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)/.test(code))
      return new BrokerError('RMQ-1055', detail, { cure: "Pass the certificate of the broker's CA with --ca-file" });
    if (code.includes('CERT'))
      return new BrokerError('RMQ-1055', detail, { cure: "Check the names and dates of the broker's certificate" });
    return new BrokerError('RMQ-1055', detail, { cause });
  }
}

async function wholeText(source: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of source) {
    bytes += chunk.length;
    if (bytes > ANSWER_BYTES_MAX) throw new BrokerError('RMQ-1055', '(the response is too long)', { cure: URL_CURE });
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
