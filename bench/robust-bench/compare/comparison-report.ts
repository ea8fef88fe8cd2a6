import Table from 'cli-table3';
import { NO_LINES } from '../kafka/kafka-report.js';
import { formatNumber, withSnakeKeys } from '../report.js';
import { type Comparison, captionOf, labelOf, legendOf, type Result, ratioTextOf } from './comparison.js';

/* A comparison as text: a table for the terminal, the same table in Markdown, and JSON. */

export function formatComparison(comparison: Comparison): string {
  const [head, ...rows] = cellsOf(comparison);
  const colAligns = head.map((_, column) => (column === 0 ? 'left' : 'right'));
  const table = new Table({
    head: head.map((cell) => cell.replace(/: (?=\S+$)/, '\n')),
    chars: NO_LINES,
    style: { head: [], border: [] },
    colAligns,
  });
  table.push(...rows);
  return [table.toString(), ...notesOf(comparison), ...captionOf(comparison)].join('\n');
}

export function formatComparisonMarkdown(comparison: Comparison): string {
  const [head, ...rows] = cellsOf(comparison);
  const lines = [
    head.map(escapeMarkdown),
    head.map((_, column) => (column === 0 ? '---' : '---:')),
    ...rows.map(([load, ...cells]) => [`\`${load}\``, ...cells.map(escapeMarkdown)]),
  ];
  const table = lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n');
  return [table, ...notesOf(comparison).map(escapeMarkdown), captionOf(comparison).map(escapeMarkdown).join('\n')].join('\n\n');
}

export function formatComparisonJson(comparison: Comparison): string {
  return JSON.stringify(withSnakeKeys(comparison), null, 2);
}

/** Returns the head and a row for each load: rates and ratios, then the CPU time for a message of the brokers whose process is known. */
function cellsOf({ peer, ours, rows }: Comparison): string[][] {
  const labels = [peer, ...ours].map(labelOf);
  const results: Result[][] = rows.map((row) => [row.peer, ...row.ours]);
  const hasCpu = (_: unknown, at: number): boolean => results.some((each) => each[at].brokerCpuUsPerMessage !== null);
  const head = [
    'Load',
    `${labels[0]}: messages/s`,
    ...labels.slice(1).flatMap((label) => [`${label}: messages/s`, 'ratio']),
    ...labels.filter(hasCpu).map((label) => `${label}: µs/message`),
  ];
  const body = rows.map((row, at) => [
    row.load,
    formatNumber(row.peer.receivedPerSecond),
    ...row.ours.flatMap((result) => [formatNumber(result.receivedPerSecond), ratioTextOf(result, row.peer)]),
    ...results[at].filter(hasCpu).map((result) => formatNumber(result.brokerCpuUsPerMessage)),
  ]);
  return [head, ...body];
}

function notesOf({ peer, ours, rows, skipped }: Comparison): string[] {
  const labels = [peer, ...ours].map(labelOf);
  const faults = rows.flatMap((row) =>
    [row.peer, ...row.ours].flatMap(({ failure, faults }, at) =>
      [...(failure === null ? [] : [failure]), ...faults].map((fault) => `${row.load}, ${labels[at]}: ${fault}.`),
    ),
  );
  return [...legendOf(rows), ...faults, ...skipped.map(({ load, reason }) => `Skipped ${load}: ${reason}.`)];
}

function escapeMarkdown(text: string): string {
  return text.replace(/[\\`*_[\]<>|&#~$]/g, '\\$&');
}
