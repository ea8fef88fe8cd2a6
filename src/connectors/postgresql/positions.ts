import { createHash } from 'node:crypto';
import { DatabaseError } from 'pg';
import { movedPosition } from '../databases/moved-position.js';
import { parseTableName } from '../databases/sql-options.js';
import { type Batch, type TargetPosition, Unavailable } from '../ports.js';
import { quotedName } from './catalog.js';
import type { Session } from './session.js';

/** The first half of our advisory locks: "RMQS". */
const LOCK_CLASS = 0x524d5153;
const LOCK_NOT_AVAILABLE = '55P03';
const PREDECESSOR_WAIT_MS = 3000;
const COLUMNS = '(sink text PRIMARY KEY, version bigint NOT NULL, state text NOT NULL)';

/** Settings are local to the transaction, so that a pool may change the server's session between transactions. */
const BEGIN = [
  'BEGIN ISOLATION LEVEL READ COMMITTED',
  "SET LOCAL idle_in_transaction_session_timeout = '60s'",
  "SELECT set_config('synchronous_commit', 'local', true) WHERE current_setting('synchronous_commit') = 'off'",
];

/** A sink's row in the table of positions. Each transaction holds the sink's advisory lock, which also covers a row not yet inserted. */
export class Positions {
  /** The statements that begin a transaction of this sink. */
  readonly begin: readonly string[];
  readonly #session: Session;
  readonly #schema: string;
  readonly #table: string;
  readonly #key: string;
  readonly #lock: number;

  constructor(session: Session, table: string, defaultSchema: string, key: string) {
    const { schema, name } = parseTableName(table);
    this.#session = session;
    this.#schema = schema ?? defaultSchema;
    this.#table = quotedName({ schema: this.#schema, name });
    this.#key = key;
    this.#lock = createHash('sha256').update(key).digest().readUInt32BE() >>> 1;
    this.begin = [...BEGIN, lockStatement(this.#lock)];
  }

  /** @returns whether the table exists. @throws if the user can neither use nor create it. */
  async check(): Promise<boolean> {
    const { rows } = await this.#session.query<{ mayUse: boolean | null; mayCreate: boolean }>(
      `SELECT bool_and(has_table_privilege(to_regclass($1), p)) AS "mayUse", has_schema_privilege($2, 'CREATE') AS "mayCreate"
       FROM unnest(ARRAY['SELECT', 'INSERT', 'UPDATE']) p`,
      [this.#table, this.#schema],
    );
    const [{ mayUse, mayCreate }] = rows;
    if (mayUse ?? mayCreate) return mayUse !== null;
    const creation = mayUse === null ? ` It may not create that table, so run: CREATE TABLE ${this.#table} ${COLUMNS}` : '';
    throw new Error(`The user needs SELECT, INSERT and UPDATE on ${this.#table}, where the sink stores its position.${creation}`);
  }

  /** Waits for a commit that is under way. An earlier writer that still has its transaction open after that is disconnected. */
  async read(): Promise<TargetPosition | null> {
    const session = this.#session;
    // Without the lock, one of two sinks that create the table at once would fail.
    if (!(await this.check()))
      await session.script([...BEGIN, lockStatement(-1), `CREATE TABLE IF NOT EXISTS ${this.#table} ${COLUMNS}`, 'COMMIT']);
    const lock = [...BEGIN, `SET LOCAL lock_timeout = ${PREDECESSOR_WAIT_MS}`, lockStatement(this.#lock)];
    try {
      await session.script(lock);
    } catch (error) {
      if (!(error instanceof Unavailable && error.cause instanceof DatabaseError && error.cause.code === LOCK_NOT_AVAILABLE)) throw error;
      await this.#disconnectPredecessor();
      await session.script(lock);
    }
    const { rows } = await session.query<{ version: string; state: string }>(`SELECT version, state FROM ${this.#table} WHERE sink = $1`, [
      this.#key,
    ]);
    await session.query('COMMIT');
    return rows.length === 0 ? null : { version: Number(rows[0].version), text: rows[0].state };
  }

  async advance({ expectedVersion, position }: Batch): Promise<void> {
    const values = [this.#key, position.version, position.text];
    const { rowCount } = await (expectedVersion === 0
      ? this.#session.query(`INSERT INTO ${this.#table} (sink, version, state) VALUES ($1, $2, $3) ON CONFLICT (sink) DO NOTHING`, values)
      : this.#session.query(`UPDATE ${this.#table} SET version = $2, state = $3 WHERE sink = $1 AND version = $4`, [
          ...values,
          expectedVersion,
        ]));
    if (rowCount !== 1) throw movedPosition();
  }

  /** A session whose client has vanished in the middle of COPY is not idle, so the timeout for idle transactions does not end it. */
  async #disconnectPredecessor(): Promise<void> {
    await this.#session.script([
      'ROLLBACK',
      `SELECT pg_terminate_backend(pid) FROM pg_locks JOIN pg_stat_activity USING (pid)
       WHERE locktype = 'advisory' AND classid = ${LOCK_CLASS} AND objid = ${this.#lock} AND objsubid = 2 AND granted
         AND datname = current_database() AND usename = session_user`,
    ]);
  }
}

function lockStatement(lock: number): string {
  return `SELECT pg_advisory_xact_lock(${LOCK_CLASS}, ${lock})`;
}
