import { playAll } from './play.js';
import { Report } from './report.js';

/* node run.js OUR_PORT KAFKA_PORT: plays histories against two running brokers and reports how they differ. See ../README.md. */

const CONCURRENCY = 40;

const [ours, theirs] = process.argv.slice(2).map(Number);
const firstSeed = Number(process.env.HISTORY_SEED ?? 1);
const count = Number(process.env.HISTORIES ?? (process.env.HISTORY_SEED === undefined ? 1000 : 1));
if (![ours, theirs, firstSeed, count].every(Number.isSafeInteger) || count < 1)
  throw new Error('The two ports, HISTORY_SEED and HISTORIES must be whole numbers, and HISTORIES at least 1.');

const report = new Report();
const seeds = Array.from({ length: count }, (_, at) => firstSeed + at);
await playAll([ours, theirs], seeds, CONCURRENCY, (history) => report.note(history));
process.stdout.write(report.text());
process.exitCode = report.failed === 0 ? 0 : 1;
