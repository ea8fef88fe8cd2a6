/* The memory and the time that a peer gets before it has logged in. Every listener takes its limits from here. */

const KIB = 1024;
const MIB = KIB * KIB;

/** The input that one connection may have buffered. */
export const LOGIN_BYTES_MAX: Readonly<Record<'mqtt' | 'kafka' | 'amqp' | 'rocketmq' | 'http', number>> = {
  /** A CONNECT with the longest will, 64 KiB, and 32 KiB for names, password and properties. */
  mqtt: 96 * KIB,
  /** Kafka's `sasl.server.max.receive.size`. */
  kafka: 512 * KIB,
  amqp: 16 * KIB,
  /** The first request of these two carries the credentials, and may be longer. It then needs room in LOGIN_POOL_BYTES. */
  rocketmq: 128 * KIB,
  http: 32 * KIB,
};
/** The long requests that a thread holds for all peers without a login together. */
export const LOGIN_POOL_BYTES: number = 48 * MIB;
/** Their unfinished frames have a budget of their own, which is this share of the shard's budget for input. */
export const LOGIN_INPUT_SHARE: number = 1 / 4;

/** A connection that must log in does so within this time. MQTT and AMQP have settings for it, with shorter defaults. */
export const LOGIN_MS_MAX = 30_000;
/** A connection that needs no login may wait this long before its first request, as with Kafka's `connections.max.idle.ms`. */
const IDLE_MS_MAX = 600_000;

/** Connections that have no identity yet, and when they are closed. Each map is in the order of its deadlines. */
export class LoginDeadlines<Connection extends { close(reason?: string): void }> {
  readonly #withLogin = new Map<Connection, number>();
  readonly #withoutLogin = new Map<Connection, number>();

  add(connection: Connection, needsLogin: boolean, nowMs: number): void {
    if (needsLogin) this.#withLogin.set(connection, nowMs + LOGIN_MS_MAX);
    else this.#withoutLogin.set(connection, nowMs + IDLE_MS_MAX);
  }

  delete(connection: Connection): void {
    this.#withLogin.delete(connection);
    this.#withoutLogin.delete(connection);
  }

  closeLate(nowMs: number): void {
    for (const deadlines of [this.#withLogin, this.#withoutLogin])
      for (const [connection, untilMs] of deadlines) {
        if (untilMs > nowMs) break;
        deadlines.delete(connection);
        connection.close(deadlines === this.#withLogin ? `the client did not log in within ${LOGIN_MS_MAX / 1000} s` : undefined);
      }
  }
}
