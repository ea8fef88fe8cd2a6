import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SESSION_SHOW, SESSIONS } from '../../../../src/admin/questions/mqtt-sessions.js';
import { SeededRandom } from '../../../../src/base/random.js';
import { askControl } from '../../../../src/launcher/control-client.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { TEST_SEED } from '../../../seed.js';
import { type LifeBroker, SessionLife } from './session-life.js';

/** `LIVES=1000 TEST_SEED=7 npm test -- cursors/lives --test-timeout=1800000` plays so many, from that seed on. */
const LIVES = Number(process.env['LIVES'] ?? 12);
const TOGETHER = 30;
const ROUNDS = 3;
const STEPS = 12;
const QUEUE_MESSAGES_MAX = 60;

const SLEEPING = ['mqtt.sleep_after=0', 'mqtt.filter_shapes_from=0', 'mqtt.filter_indexes_max=8'];
const VARIANTS = [
  [1, '', []],
  [3, '', []],
  [3, ', although it sleeps and shares its indexes', SLEEPING],
] as const;

for (const [shards, although, more] of VARIANTS)
  test(`lives: a durable session gets what a plain queue would give it, on ${shards} shard(s)${although}`, async (context) => {
    const broker = new BrokerProcess({ settings: [`runtime.shards=${shards}`, `mqtt.queue_messages_max=${QUEUE_MESSAGES_MAX}`, ...more] });
    context.after(() => broker.dispose());
    await broker.start();
    const seen: LifeBroker = {
      get port() {
        return Number(new URL(broker.url).port);
      },
      async isAway(clientId) {
        if (more === SLEEPING) {
          // Showing the session would wake it.
          const list = await askControl(
            broker.dataPath,
            { verb: 'ask', question: SESSIONS.name, ask: { match: clientId, tenant: 'default' } },
            20_000,
          );
          return SESSIONS.answers.parse(list?.body).items[0]?.state === 'away';
        }
        const answer = await askControl(broker.dataPath, { verb: 'ask', question: SESSION_SHOW.name, ask: { clientId } }, 20_000);
        return SESSION_SHOW.answers.parse(answer?.body).session?.state === 'away';
      },
    };
    const count = Math.ceil(LIVES / 2);
    for (let first = 0; first < count; first += TOGETHER) {
      const seeds = Array.from({ length: Math.min(TOGETHER, count - first) }, (_, i) => TEST_SEED + first + i);
      const lives = seeds.map((seed) => new SessionLife(`life-${seed}`, new SeededRandom(seed), QUEUE_MESSAGES_MAX, shards === 1, seen));
      const together = async (what: (life: SessionLife) => Promise<void>): Promise<void> => {
        await Promise.all(
          lives.map(async (life, i) => {
            try {
              await what(life);
            } catch (error) {
              assert.fail(`seed ${seeds[i]}: ${error instanceof Error ? error.message : error}\n${life.story}`);
            }
          }),
        );
      };
      await together((life) => life.begin());
      for (let round = 0; round < ROUNDS; round += 1) {
        await together(async (life) => {
          for (let step = 0; step < STEPS; step += 1) await life.step();
        });
        if (round === ROUNDS - 1) break;
        await together((life) => life.prepareCrash(QUEUE_MESSAGES_MAX));
        await broker.kill();
        for (const life of lives) life.onCrash();
        await broker.start();
      }
      await together((life) => life.end());
    }
    assert.deepEqual(broker.alarms(), [], broker.tail());
  });
