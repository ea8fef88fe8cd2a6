import type { AuditEntry } from '../../telemetry/audit/audit-entries.js';
import { columns, printable } from './columns.js';

/** One line of a cell, of at most 40 characters. */
const CELL_LINE = /\S.{0,39}(?= |$)|\S{40}/gsu;
const CELL_LINES_MAX = 16;

/** The table of `audit tail`. Long cells continue on further lines, so that one of them does not widen every row. */
export function auditTable(entries: readonly AuditEntry[]): string {
  const rows = entries.flatMap(({ time, who, what, about, outcome }) => {
    const cells = [time, who || '-', what, about || '-', outcome].map(wrapped);
    const height = Math.max(...cells.map((lines) => lines.length));
    return Array.from({ length: height }, (_, line) => cells.map((lines) => lines[line] ?? ''));
  });
  return columns(['TIME', 'WHO', 'ACTION', 'OBJECT', 'OUTCOME'], rows);
}

/** Breaks at blanks where it can. A very long text loses its middle: its end may hold the user and the address. */
function wrapped(text: string): string[] {
  const lines = [...printable(text).matchAll(CELL_LINE)].map(([line]) => line.trimEnd());
  return lines.length <= CELL_LINES_MAX ? lines : [...lines.slice(0, CELL_LINES_MAX - 3), '...', ...lines.slice(-2)];
}
