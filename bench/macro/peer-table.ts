import type { Target } from '../robust-bench/load-plan.js';

/* The arguments and the output of the programs that compare brokers. */

export interface Broker {
  readonly name: string;
  readonly target: Target;
}

export function parsePeer(word: string): Broker {
  const [, name, port, pid] = /^(.+)=(\d+):(\d+)$/.exec(word) ?? [];
  if (name === undefined) throw new Error(`"${word}" is not of the form NAME=PORT:PID`);
  return { name, target: { host: '127.0.0.1', port: Number(port), pid: Number(pid) } };
}

export function printRow(cells: readonly (string | number)[]): void {
  process.stdout.write(`| ${cells.map((cell) => cell.toLocaleString('en-US', { maximumSignificantDigits: 3 })).join(' | ')} |\n`);
}
