import { openSync, readSync, writeSync } from 'node:fs';
import { basename } from 'node:path';

/*
  Preloaded into every thread of the broker under test. A timer fires once in each round of the event loop, so the processor time that the thread used
  between two firings is the time for which it served nobody else. Unlike the clock, processor time does not grow when the machine is busy.
*/

const LOOK_MS = 10;
const REPORTED_MS_MIN = 50;
const STANDARD_ERROR = 2;

const schedstat = openSync('/proc/thread-self/schedstat', 'r');
const line = Buffer.alloc(64);

function processorMs(): number {
  const length = readSync(schedstat, line, 0, line.length, 0);
  return Number.parseInt(line.toString('latin1', 0, length), 10) / 1e6;
}

function report(ms: number): void {
  writeSync(STANDARD_ERROR, `held ${Math.round(ms)} ${basename(process.argv[1] ?? '')}\n`);
}

report(0); // Tells the fuzzer that this thread is watched.
let beforeMs = processorMs();
setInterval(() => {
  const nowMs = processorMs();
  if (nowMs - beforeMs >= REPORTED_MS_MIN) report(nowMs - beforeMs);
  beforeMs = nowMs;
}, LOOK_MS).unref();
