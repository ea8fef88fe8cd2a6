import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { BrokerProcess } from '../harness/broker-process.js';
import { Stretch } from '../resilience/stretch.js';
import {
  faultsOf,
  LOOP_DEFAULTS,
  type LoopOptions,
  type LoopReport,
  ROOMY,
  runLoop,
  SHORT_FORM,
  tableOf,
  UNTIL_A_LOSS,
} from './kill-loop.js';
import { Disk, powerGate } from './mounts.js';
import { countOf, seededRandom, unlessGiven } from './run-options.js';

const CUTS = countOf('POWER_CUTS', 1);
const UNSAFE_CUTS_MAX = 8;
const EXIT_MS_MAX = 2_000;
const END_MS_MAX = 60_000;

let gate: Promise<string | false> | null = null;

/** Skips the test where it is not so. */
async function canCut(context: TestContext): Promise<boolean> {
  gate ??= powerGate();
  const why = await gate;
  if (why !== false) context.skip(why);
  return why === false;
}

interface Cuts {
  readonly settings?: readonly string[];
  readonly options: Partial<LoopOptions>;
  /** After the cut of this number the broker must end by itself. After the others it is killed. */
  readonly continuesAfterCut?: number;
}

/** A kill loop in which the power goes. */
async function runCuts(context: TestContext, { settings = [], options, continuesAfterCut }: Cuts): Promise<LoopReport> {
  const disk = Disk.create();
  const broker = new BrokerProcess({ dataPath: disk.dataPath, settings: [...ROOMY, ...settings] });
  context.after(async () => {
    await broker.dispose();
    disk.dispose();
  });
  disk.mount();
  let cut = await disk.armCut();
  let cuts = 0;
  const report = await runLoop(broker, {
    ...LOOP_DEFAULTS,
    cycles: CUTS + 1,
    random: seededRandom(),
    say: (line) => context.diagnostic(line),
    crash: async () => {
      cuts += 1;
      const continues = cuts === continuesAfterCut;
      await cut(broker.pid, continues);
      await (continues ? endsByItself(context, broker) : broker.kill());
    },
    revive: async () => {
      await disk.remount();
      cut = await disk.armCut();
      return await broker.start();
    },
    ...options,
  });
  for (const line of tableOf(report).split('\n')) context.diagnostic(line);
  return report;
}

test(`faults 3 and 9: after each of ${CUTS} power cuts nothing acknowledged is lost, nor when the broker ends by itself because its file system went away`, {
  timeout: 240_000 + CUTS * 15_000,
}, async (context) => {
  if (!(await canCut(context))) return;
  const report = await runCuts(context, {
    options: { settleEvery: 5, ...(process.env.POWER_CUTS === undefined ? SHORT_FORM : {}) },
    continuesAfterCut: CUTS + 1,
  });
  assert.equal(report.cycles, CUTS + 1);
  assert.deepEqual(faultsOf(report), []);
});

async function endsByItself(context: TestContext, broker: BrokerProcess): Promise<void> {
  process.kill(broker.pid, 'SIGCONT'); // The cut has stopped it.
  const stretch = new Stretch();
  const { code, signal } = await broker.ended(END_MS_MAX);
  const { tookMs } = stretch;
  context.diagnostic(`ended with ${code ?? signal} after ${tookMs.toFixed(0)} ms`);
  assert.ok(tookMs < stretch.limitMs(EXIT_MS_MAX), `it ended after ${tookMs.toFixed(0)} ms`);
  if (code === null) context.diagnostic(broker.stderr.join('\n'));
  assert.notEqual(code, 0, 'it says so by its exit code');
  // A write fails first, or a page of a mapped file. LMDB says so too, and may not live to hear what we say: its own undoing of a transaction
  // whose write failed can abort the process.
  const isTold = (line: string): boolean => line.startsWith('RMQ-1020') || line.includes('Write error: Input/output error');
  assert.ok(broker.alarms().length > 0 || broker.stderr.some(isTold), 'and in words');
}

test('fault 3: the power cut takes away what was not flushed', { skip: unlessGiven('POWER_CUTS') }, async (context) => {
  if (!(await canCut(context))) return;
  const report = await runCuts(context, {
    settings: ['journal.unsafe_ack_before_flush=true'],
    options: { ...UNTIL_A_LOSS, cycles: UNSAFE_CUTS_MAX },
  });
  assert.ok(report.lost > 0, 'else these tests could not see a loss');
});
