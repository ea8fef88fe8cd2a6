import { stringify } from 'node:querystring';
import { Agent, buildConnector, type Dispatcher, errors, request } from 'undici';
import { PAYLOAD_VALUES_MAX, parseBoundedJson } from '../../base/bounded-json.js';
import type { Clock } from '../../base/clock.js';
import { systemCodeOf } from '../../base/errors.js';
import { sharedLookup } from '../../base/host-lookups.js';
import type { HttpSettings } from '../../settings/auth-source-schema.js';
import type { ConnectFacts } from '../ports.js';
import { isTrue } from './account-row.js';
import { factsOf } from './account-source.js';
import { rulesOfClaim } from './outside-rules.js';
import { denied, type Grant, IGNORED, type Judgement, type Recheck, type Source, SourceFault, SourceOutage } from './source.js';
import { TemplateTable, valuesAt } from './templates.js';
import { type SourceTls, TlsOfSource } from './tls-options.js';

const ANSWER_BYTES_MAX = 256 * 1024;
const MS_PER_SECOND = 1000;
/** Sent by a proxy before the server, or by an overloaded server. Any other is an answer about this client, as 500 is where its account is at fault. */
const OUTAGES: ReadonlySet<number> = new Set([429, 502, 503, 504]);

/*
  A server that is asked about each client, as JSON (or in the query of a GET), and answers

    200 { "result": "allow" | "deny" | "ignore", "is_superuser": false, "username": "alice", "acl": [rules], "expire_at": seconds since 1970 }
    204 allow      401, 403 deny      404 ignore      anything else is a failure

  Its address is the operator's alone, redirects are not followed, and answers are bounded.
*/
export class HttpSource implements Source {
  readonly recheck: Recheck | null;
  readonly tellsChanges = false;
  onChanged: () => void = () => {};
  readonly #settings: HttpSettings;
  readonly #clock: Clock;
  readonly #body: TemplateTable;
  readonly #agent: Agent;

  /** @throws RangeError, BrokerError RMQ-1001. */
  constructor(settings: HttpSettings, clock: Clock) {
    const { body, refresh_url, tls, timeout, connections } = settings;
    this.#settings = settings;
    this.#clock = clock;
    this.#body = new TemplateTable(body);
    this.#agent = new Agent({
      connections,
      headersTimeout: timeout,
      bodyTimeout: timeout,
      maxResponseSize: ANSWER_BYTES_MAX,
      allowH2: false,
      connect: connectorOf(new TlsOfSource(tls), timeout),
    });
    this.recheck =
      refresh_url === ''
        ? null
        : {
            keyOf: (identity) => JSON.stringify([identity.user, ...valuesAt(this.#body.places, factsOf(identity))]),
            ask: async (identity) => {
              const judgement = await this.#ask(refresh_url, factsOf(identity));
              return judgement.kind === 'allowed' ? judgement.grant : null;
            },
          };
  }

  judge(facts: ConnectFacts): Promise<Judgement> {
    return this.#ask(this.#settings.url, facts);
  }

  memoryKeyOf(facts: ConnectFacts): readonly (string | Uint8Array)[] {
    return [facts.userName ?? '', facts.userName === null ? '0' : '1', facts.password ?? '', ...valuesAt(this.#body.places, facts)];
  }

  async close(): Promise<void> {
    await this.#agent.destroy();
  }

  async #ask(url: string, facts: ConnectFacts): Promise<Judgement> {
    const { method, headers, timeout } = this.#settings;
    const fields = this.#body.fill(facts);
    const isPost = method === 'POST';
    const { statusCode, body } = await this.#request(isPost ? url : withQuery(url, fields), {
      method,
      signal: AbortSignal.timeout(timeout), // The agent's own times begin again with each byte: a server that trickles would hold a place for ever.
      headers: { accept: 'application/json', ...(isPost ? { 'content-type': 'application/json' } : {}), ...headers },
      ...(isPost ? { body: JSON.stringify(fields) } : {}),
    });
    const text = await body.text();
    switch (statusCode) {
      case 200:
        return this.#judgementOf(text, facts);
      case 204:
        return { kind: 'allowed', grant: this.#grantOf({}, facts) };
      case 401:
      case 403:
        return denied(`the server responded with status ${statusCode}`);
      case 404:
        return IGNORED;
      default:
        throw new (OUTAGES.has(statusCode) ? SourceOutage : SourceFault)(`the server responded with status ${statusCode}`);
    }
  }

  /** A server ends connections that wait, now and then in the moment of the next question: that goes to another one, once. */
  async #request(
    url: string | URL,
    options: Pick<Dispatcher.RequestOptions, 'method' | 'signal' | 'headers' | 'body'>,
  ): Promise<Dispatcher.ResponseData> {
    const dispatched = { ...options, dispatcher: this.#agent };
    try {
      return await request(url, dispatched);
    } catch (error) {
      if (!(error instanceof errors.SocketError) && systemCodeOf(error) !== 'ECONNRESET') throw error;
      return await request(url, dispatched);
    }
  }

  #judgementOf(text: string, facts: ConnectFacts): Judgement {
    let answer: unknown;
    try {
      answer = parseBoundedJson(text, PAYLOAD_VALUES_MAX);
    } catch (cause) {
      throw new SourceFault('the response is not valid JSON', { cause });
    }
    if (typeof answer !== 'object' || answer === null) throw new SourceFault('the response is not a JSON object');
    switch (Reflect.get(answer, 'result')) {
      case 'allow':
        return { kind: 'allowed', grant: this.#grantOf(answer, facts) };
      case 'deny':
        return denied('the server denied the login');
      case 'ignore':
        return IGNORED;
      default:
        throw new SourceFault('result must be allow, deny or ignore');
    }
  }

  #grantOf(answer: object, { userName }: ConnectFacts): Grant {
    const user: unknown = Reflect.get(answer, 'username');
    const rules: unknown = Reflect.get(answer, 'acl') ?? null;
    const expireAt: unknown = Reflect.get(answer, 'expire_at') ?? 0;
    if (typeof expireAt !== 'number' || !(expireAt >= 0)) throw new SourceFault('expire_at is not a time');
    const expiresAtMs = Math.floor(expireAt * MS_PER_SECOND);
    if (expiresAtMs > 0 && expiresAtMs <= this.#clock.nowMs()) throw new SourceFault('expire_at is in the past');
    return {
      user: typeof user === 'string' && user !== '' ? user : (userName ?? ''),
      isSuperuser: isTrue(Reflect.get(answer, 'is_superuser')),
      rules: rules === null ? null : rulesOfClaim(rules),
      expiresAtMs,
      stamp: '',
    };
  }
}

/**
 * Connects as the authority is at that time. With HTTP/2 a timeout would end only its request, and all later logins would wait on the same
 * dead connection.
 */
function connectorOf(tls: TlsOfSource, timeout: number): buildConnector.connector {
  let known: SourceTls | null = null;
  const fixed = { timeout, lookup: sharedLookup, allowH2: false };
  let connect = buildConnector(fixed);
  return (options, callback) => {
    const { now } = tls;
    if (now !== known) connect = buildConnector({ ...now, ...fixed });
    known = now;
    connect(options, callback);
  };
}

/** The address may have a query of its own: a key, or which plant it is. */
function withQuery(url: string, fields: Readonly<Record<string, string>>): URL {
  const target = new URL(url);
  target.search = [target.search.slice(1), stringify(fields)].filter((part) => part !== '').join('&');
  return target;
}
