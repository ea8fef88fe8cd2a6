import { Redis } from 'ioredis';
import { limitAnswers } from '../databases/answer-limit.js';
import { CONNECT_TIMEOUT_MS, databaseOf, type Endpoint, endpointOf, KEEP_ALIVE_MS, parametersOf } from '../databases/database-url.js';
import { hasCertificates, type TlsOptions, tlsOptionsFor } from '../options/tls.js';
import { type Target, Unavailable } from '../ports.js';

export type Argument = string | number | Buffer;

const PASSING =
  /^(LOADING|BUSY|OOM|MISCONF|READONLY|MASTERDOWN|CLUSTERDOWN|TRYAGAIN|NOREPLICAS|MOVED|ASK|ERR max number of clients|Connection is closed)\b/;
const MOVED = /^MOVED \d+ (.*):(\d+)$/;

/** One connection to Redis, which never reconnects or repeats a command by itself. */
export class Session {
  readonly #client: Redis;
  /** The driver rejects calls with "Connection is closed", and gives the cause only as an event. */
  #fault: Error | null = null;
  #renewLimit: (() => void) | null = null;

  /** In a cluster it connects to the node that has `key`. */
  static async open(target: Target<TlsOptions>, key: string): Promise<Session> {
    parametersOf(target.url, []);
    const first = endpointOf(target.url, 6379);
    try {
      return await Session.#openAt(first, target, key);
    } catch (error) {
      const moved = error instanceof Unavailable ? MOVED.exec(error.message) : null;
      if (moved === null) throw error;
      return Session.#openAt({ host: moved[1] || first.host, port: Number(moved[2]) }, target, key);
    }
  }

  static async #openAt(
    { host, port }: Endpoint,
    { url, user, password, options, reach }: Target<TlsOptions>,
    key: string,
  ): Promise<Session> {
    const database = databaseOf(url) || '0';
    if (!/^\d+$/.test(database)) throw new Error('The path of the URL must be the number of a database. Give the key in the option key.');
    const usesTls = url.protocol === 'rediss:' || url.protocol === 'valkeys:' || hasCertificates(options);
    const client = new Redis({
      host: await reach.resolve(host, port),
      port,
      ...(usesTls && { tls: tlsOptionsFor(host, options) }),
      protocol: 2,
      lazyConnect: true,
      enableReadyCheck: false,
      disableClientInfo: true,
      retryStrategy: () => null,
      connectTimeout: CONNECT_TIMEOUT_MS,
      keepAlive: KEEP_ALIVE_MS,
    });
    const session = new Session(client);
    const deadline = setTimeout(() => session.close(), 2 * CONNECT_TIMEOUT_MS);
    try {
      await client.connect().catch((error: unknown) => session.#rethrow(error));
      // The driver would go on after a failure of either command.
      if (user !== '' || password !== '') await session.call('AUTH', user === '' ? [password] : [user, password]);
      if (database !== '0') await session.call('SELECT', [database]);
      await session.call('TYPE', [key]);
      return session;
    } catch (error) {
      session.close();
      throw error;
    } finally {
      clearTimeout(deadline);
    }
  }

  private constructor(client: Redis) {
    this.#client = client.on('error', (error: Error) => {
      this.#fault ??= error;
    });
  }

  call(command: string, args: Argument[]): Promise<unknown> {
    this.#renewLimit ??= limitAnswers(this.#client.stream);
    this.#renewLimit();
    return this.#client.call(command, args).catch((error: unknown) => this.#rethrow(error));
  }

  close(): void {
    this.#client.stream?.destroy();
  }

  #rethrow(rejection: unknown): never {
    const error = this.#fault ?? rejection;
    if (!(error instanceof Error)) throw error;
    if (PASSING.test(error.message)) throw new Unavailable(error.message);
    if (error.message.startsWith('CROSSSLOT'))
      throw new Error('In a Redis cluster the option key must begin with a hash tag, as in {plant}:readings.');
    // The driver's error holds the arguments of the command, which may be the password.
    throw error.name === 'ReplyError' ? new Error(error.message) : error;
  }
}
