import assert from 'node:assert/strict';
import { writeSync } from 'node:fs';
import { QUEUE_DEFAULTS, type Queues } from '../../../src/broker/queues/ports.js';
import { runThread } from '../../../src/runtime/core/threads/hand-over.js';
import { isShardHandOver, runShard } from '../../../src/runtime/serving/shard/thread.js';
import { messageOf, QueueEngine, SHARED, textOf } from './queue-engine.js';

/*
  The thread of a shard that works with queues by itself. Each shard publishes to one queue and consumes from it, rejects every fifth
  message, and consumes dead letters. It writes a line to standard output for each step: `stored`, `accepting` or `accepted`, and the text.
*/

const LIFE = process.env.QUEUE_LIFE;
/** In the last life nothing is published, and `empty` is written when the queues are. */
const IS_LAST = LIFE === 'last';
const BATCH = 20;
const DEAD = 'dead';
const STANDARD_OUTPUT = 1;

/** A line is written whole, and before the step that follows it. */
function note(what: string, text: string): void {
  writeSync(STANDARD_OUTPUT, `${what} ${text.trim()}\n`);
}

function publish(queues: Queues, queue: string, first: number): void {
  const texts = Array.from({ length: BATCH }, (_, at) => `${LIFE}/${queue}/${first + at}`);
  const messages = texts.map((text) => messageOf(text.padEnd(1000)));
  queues.publish(queue, messages, (outcomes) => {
    for (const [at, outcome] of outcomes.entries()) note(outcome, texts[at]);
    publish(queues, queue, first + BATCH);
  });
}

function consume(queues: Queues, queue: string): void {
  const consumer = queues.consume(queue, SHARED, {
    onStarted: () => {},
    onDeliveries: (deliveries) => {
      for (const delivery of deliveries) {
        const text = textOf(delivery);
        if (queue !== DEAD && Number(text.split('/')[2]) % 5 === 0) consumer.settle([delivery], { kind: 'reject' });
        else {
          note('accepting', text);
          consumer.settle([delivery], { kind: 'accept' }, (isDurable) => isDurable && note('accepted', text));
        }
      }
      consumer.grant(deliveries.length);
    },
    onEnded: (why) => assert.fail(why),
  });
  // Less than a batch, so that a backlog grows.
  consumer.grant(IS_LAST ? 500 : BATCH / 2);
}

runThread(isShardHandOver, (handOver, port) =>
  runShard(handOver, port, [
    (broker, _take, opened) => {
      const engine = new QueueEngine(broker, opened);
      const { queues } = engine;
      const own = `jobs-${handOver.shard}`;
      engine.afterTick = () => {
        engine.afterTick = () => {};
        queues.declare(DEAD, QUEUE_DEFAULTS, () =>
          queues.declare(own, { ...QUEUE_DEFAULTS, deadLetters: { route: DEAD, isGuaranteed: true } }, () => {
            for (const queue of [own, DEAD]) consume(queues, queue);
            if (!IS_LAST) return publish(queues, own, 0);
            engine.afterTick = () =>
              queues.describe(own, (state) => typeof state !== 'string' && state.ready + state.held === 0 && note('empty', own));
          }),
        );
      };
      return engine;
    },
  ]),
);
