import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withUnits } from '../../../src/admin/questions/streams.js';
import { pass } from '../../resilience/deadline.js';
import { History } from '../../simulation/broker/history.js';
import { Actor, Scheduler } from '../../simulation/broker/scheduler.js';
import { RealMachine } from '../real-machine.js';
import { countOf, seededRandom } from '../run-options.js';
import type { Drops } from './balance.js';
import { ledgerSettings, ledgerStreams } from './limits.js';
import { RealOperator } from './real-operator.js';
import { Round } from './round.js';
import { SCENES } from './scenes.js';

/** Rounds begin until this time has passed. There are at least two, and every second one has a kill. */
const SECONDS = countOf('LEDGER_SECONDS', 15);
const SHARDS = 3;
const LIMITS = { groups: 128, segmentBytes: 2 ** 20, queueMax: 30, dropsNewest: false, limitsActiveReaders: false };
/** The few devices of the scenes sleep, and have shapes, as those of a large fleet do. */
const FLEET = ['mqtt.sleep_after=1s', 'mqtt.filter_shapes_from=0'];
const PATIENCE_MS = 20_000;
const KILL_MS_MAX = 4500;

async function readDrops({ broker }: RealMachine): Promise<Drops> {
  const page = await (await fetch(`${broker.urlOf('http')}/metrics`)).text();
  const samples = [...page.matchAll(/^robustmq_messages_dropped_total\{protocol="(\w+)",reason="([\w-]+)"\} (\d+)$/gm)];
  assert.ok(samples.length > 0, 'the metrics have the drop counters');
  return new Map(samples.map(([, protocol, reason, count]) => [`${protocol} ${reason}`, Number(count)]));
}

/** Runs the events of the clients in real time until their work is done. */
async function runInRealTime(scheduler: Scheduler, machine: RealMachine, work: Promise<void>): Promise<void> {
  const beganMs = performance.now();
  // While this process waits for a core, a session can expire. A later acknowledgement must not seem to have come before that.
  machine.clockLagMs = () => Math.max(0, performance.now() - beganMs - scheduler.monotonicMs());
  let isOver = false;
  const ended = Promise.allSettled([work]).then(() => {
    isOver = true;
  });
  while (!isOver && scheduler.crash === null) {
    await pass(1);
    let isReached = false;
    scheduler.queue.at(performance.now() - beganMs, () => {
      isReached = true;
    });
    await scheduler.runUntil(() => isReached);
  }
  if (scheduler.crash !== null) throw new Error(`${scheduler.crash.actor} failed`, { cause: scheduler.crash.error });
  await Promise.all([ended, work]);
}

test('ledger: on three shards with kills, every acknowledged message arrives or is dropped for an allowed and counted reason', {
  timeout: 600_000 + 1000 * SECONDS,
}, async (context) => {
  const random = seededRandom();
  const listeners = ['http.enabled=true', 'http.port=0', 'amqp.tcp.port=0', 'rocketmq.broker.port=0'];
  const settings = [...ledgerSettings(LIMITS), ...listeners, `journal.segment_bytes=${LIMITS.segmentBytes}`, ...FLEET];
  const machine = new RealMachine(null, settings);
  context.diagnostic(`TEST_SEED=${random.seed}`);
  context.after(() => machine.dispose());
  await machine.begin(SHARDS);
  for (const stream of ledgerStreams(LIMITS)) await machine.broker.ask({ verb: 'ask', question: 'stream-create', ask: withUnits(stream) });
  const scheduler = new Scheduler(random.seed, null, Date.now());
  const director = new Actor(scheduler, 'director');
  const operator = new RealOperator(machine);
  context.after(() => operator.stopTargets());
  const parts = { stage: { scheduler, machine, history: new History() }, limits: LIMITS, operator, patienceMs: PATIENCE_MS };

  const playRounds = async (): Promise<void> => {
    for (let number = 0; number < 2 || director.nowMs < 1000 * SECONDS; number += 1) {
      // The broker can count a drop between the last reading and the kill, so the counts of a round with a kill are not judged.
      const round = new Round({ ...parts, number, readDrops: () => readDrops(machine), readsKilledCounters: false });
      await round.begin(Object.entries(SCENES));
      if (number % 2 === 1) {
        await director.sleep(random.below(KILL_MS_MAX));
        round.hasFaults = true;
        round.hasCrashed = true;
        await machine.crash(SHARDS, false);
      }
      const findings = (await round.finish()).map(({ kind, text }) => `round ${number}: ${kind}: ${text}`);
      assert.deepEqual(findings, []);
      const taken = round.accounts.reduce((sum, { takenMs }) => sum + takenMs.size, 0);
      const missed = round.accounts.reduce((sum, { untaken }) => sum + untaken.length, 0);
      assert.ok(taken > 0 && missed > 0, 'messages have arrived, and limits have dropped others');
      context.diagnostic(`round ${number}: ${taken} messages arrived, and ${missed} did not`);
    }
  };
  await runInRealTime(scheduler, machine, playRounds());
  assert.deepEqual(
    machine.broker.log.filter(({ level }) => level === 'error' || level === 'fatal'),
    [],
  );
});
