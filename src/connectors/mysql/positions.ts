import { movedPosition } from '../databases/moved-position.js';
import type { Batch, TargetPosition } from '../ports.js';
import { checkEngine, type Relation } from './catalog.js';
import { textLiteral } from './literals.js';
import { numberOf, type Session } from './session.js';

const COLUMNS = '(sink VARBINARY(100) PRIMARY KEY, version BIGINT NOT NULL, state MEDIUMTEXT NOT NULL) ENGINE = InnoDB';
const TABLE_ACCESS_DENIED = 1142;

/** A sink's row in the table of positions. The row has version 0 until the first batch. */
export class Positions {
  readonly #session: Session;
  readonly #table: Relation;
  readonly #key: string;

  constructor(session: Session, table: Relation, key: string) {
    this.#session = session;
    this.#table = table;
    this.#key = textLiteral(key);
  }

  /** Creates the table if it is missing, since MySQL has no other reliable test of that right. @returns whether it did so. */
  async prepare(): Promise<boolean> {
    const { quoted } = this.#table;
    const creation = `CREATE TABLE IF NOT EXISTS ${quoted} ${COLUMNS}`;
    try {
      const exists = await checkEngine(this.#session, this.#table);
      if (!exists) await this.#session.run(creation);
      await this.#session.select(`EXPLAIN ${this.#insertion}`);
      return !exists;
    } catch (error) {
      if (numberOf(error) !== TABLE_ACCESS_DENIED) throw error;
      throw new Error(`The user needs SELECT, INSERT and UPDATE on ${quoted}, where the sink stores its position. Run: ${creation}`);
    }
  }

  async read(): Promise<TargetPosition | null> {
    await this.prepare();
    await this.#session.run(this.#insertion); // It locks the row, and so waits for a commit that is under way.
    const [{ version, state }] = await this.#session.select<{ version: number; state: string }>(
      `SELECT version, state FROM ${this.#table.quoted} WHERE sink = ${this.#key} FOR UPDATE`,
    );
    return version === 0 ? null : { version, text: state };
  }

  async advance({ expectedVersion, position }: Batch): Promise<void> {
    const { affectedRows } = await this.#session.run(
      `UPDATE ${this.#table.quoted} SET version = ${position.version}, state = ${textLiteral(position.text)}
       WHERE sink = ${this.#key} AND version = ${expectedVersion}`,
    );
    if (affectedRows !== 1) throw movedPosition();
  }

  get #insertion(): string {
    return `INSERT INTO ${this.#table.quoted} (sink, version, state) VALUES (${this.#key}, 0, '') ON DUPLICATE KEY UPDATE version = version`;
  }
}
