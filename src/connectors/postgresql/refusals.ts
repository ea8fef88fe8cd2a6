import { DatabaseError } from 'pg';
import { Refused } from '../ports.js';
import type { Relation } from './catalog.js';

/**
 * SQLSTATEs that blame a row: a key twice in an upsert, bad data (but not an exhausted sequence), a constraint, a view's check, a value
 * that is too large or too deep, and a trigger's RAISE EXCEPTION.
 */
const ROW_STATE = /^(21000|22(?!00H)|23|44|5400[01]|P0001)/;

/** Some types report bad input as a syntax error or an internal error. It counts only while a value is read. */
const INPUT_STATE = /^(42601|XX000)/;

/** @param rows the index in the batch of each line of COPY. @returns Refused if the error blames a row, and otherwise the error. */
export function refusalOf(error: unknown, relation: Relation, rows: readonly number[]): unknown {
  if (!(error instanceof DatabaseError)) return error;
  const { code = '', where = '', routine } = error;
  // Only the start of the context is believed, because the rest quotes the row. A translated context does not match.
  const prefix = `COPY ${relation.name}, line `;
  const [, line, column, colon] = (where.startsWith(prefix) && /^(\d+)(?:, column ([^:]+))?(:)?/.exec(where.slice(prefix.length))) || [];
  const breaksPolicy = routine === 'ExecWithCheckOptions';
  // A syntax error in a statement has a position, and one in a trigger has a context.
  const readsValue = column !== undefined || (code === '42601' && where === '' && error.position === undefined);
  if (!ROW_STATE.test(code) && !breaksPolicy && !(readsValue && INPUT_STATE.test(code))) return error;
  const reason = `${column === undefined ? '' : `column "${column}": `}${error.message} (SQLSTATE ${code})`;
  // A context without the row's text comes from a buffer of several rows. Only PostgreSQL's own COPY is trusted to number those.
  const row = colon === undefined && relation.hasTimescale ? undefined : rows[Number(line) - 1];
  return new Refused(reason, row === undefined ? [] : [{ row, reason }]);
}
