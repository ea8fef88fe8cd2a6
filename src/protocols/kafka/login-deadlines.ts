/** A connection that must log in does so within this time. */
const LOGIN_MS_MAX = 30_000;
/** A connection that needs no login may wait this long before its first request, as with Kafka's `connections.max.idle.ms`. */
const IDLE_MS_MAX = 600_000;

/** Connections that have no identity yet, and when they are closed. Each map is in the order of its deadlines. */
export class LoginDeadlines<Connection extends { close(): void }> {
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
        connection.close();
      }
  }
}
