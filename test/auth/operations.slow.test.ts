import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { suite, type TestContext, test } from 'node:test';
import { ACCESS_ACTIONS } from '../../src/base/access-actions.js';
import type { RunningNode } from '../../src/runtime/main/node.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { eventually } from '../resilience/deadline.js';
import { isSampled } from '../seed.js';
import { AMQP_TABLE } from './operations/amqp.js';
import { holds, QUOTA_COLUMNS, RIGHTS_COLUMNS, type RightsColumn, writeRules } from './operations/columns.js';
import { KAFKA_TABLE } from './operations/kafka.js';
import { MQTT_TABLE } from './operations/mqtt.js';
import type { Attempt, Delivery, Operation, Outcome, ProtocolTable, Right } from './operations/operation.js';
import { ROCKETMQ_TABLE } from './operations/rocketmq.js';
import { SCENE_SETTINGS, Scene } from './operations/scene.js';

/*
  Every operation of every protocol (rows) against every right and quota (columns), on a broker with three shards. Each column has a tenant
  of its own, and each cell is tried: an operation must fail without a right that it needs, and must work without any other.

  A run tries half of the columns of single actions, and TEST_MATRIX=all tries all of them.

  A new protocol adds a table to TABLES. A new request, MQTT prefix, action or tenant quota fails a test or the build until it has its place.
*/

/** By the folder in `src/protocols`. */
const TABLES: Readonly<Record<string, ProtocolTable>> = {
  kafka: KAFKA_TABLE,
  mqtt: MQTT_TABLE,
  amqp: AMQP_TABLE,
  rocketmq: ROCKETMQ_TABLE,
};
const OPERATIONS = Object.values(TABLES).flatMap(({ operations }) => operations);
const ARRIVAL_MS_MAX = 30_000;

let broker: Promise<RunningNode> | null = null;
let scenes = 0;

async function openScene(context: TestContext, isSuperuser: boolean): Promise<Scene> {
  scenes += 1;
  const tenant = `tenant-${scenes}`;
  broker ??= sharedBroker(...SCENE_SETTINGS);
  return Scene.open(context, await broker, tenant, isSuperuser);
}

function nameOf({ request, variant }: Operation): string {
  return variant === undefined ? request : `${request} (${variant})`;
}

/** Returns the one action that a column allows or denies, or 'superuser' for a column about several. */
function actionOf({ allowed, denied }: RightsColumn): Right {
  return denied ?? (allowed.length === 1 ? allowed[0] : 'superuser');
}

/**
 * The column of a single action is tried on the protocols that use that action or another on its kind of thing. With OPERATIONS_ALL=1 it is
 * tried on all of them.
 */
function rowsOf(column: RightsColumn): readonly Operation[] {
  const action = actionOf(column);
  if (action === 'superuser' || process.env.OPERATIONS_ALL === '1') return OPERATIONS;
  const isRelated = (right: Right): boolean => right !== 'superuser' && ACCESS_ACTIONS[right] === ACCESS_ACTIONS[action];
  const sets = [[...KAFKA_TABLE.operations, ...MQTT_TABLE.operations], AMQP_TABLE.operations, ROCKETMQ_TABLE.operations];
  return sets.filter((rows) => rows.some(({ needs }) => needs.some(isRelated))).flat();
}

/** The rows of AMQP and RocketMQ are prepared first and tried last, so that members of Kafka's groups do not time out. */
async function prepareAll(scene: Scene, rows: readonly Operation[]): Promise<ReadonlyMap<Operation, Attempt>> {
  const attempts = new Map<Operation, Attempt>();
  for (const row of new Set([...[...AMQP_TABLE.operations, ...ROCKETMQ_TABLE.operations].filter((each) => rows.includes(each)), ...rows]))
    attempts.set(row, await row.prepare(scene));
  return new Map(rows.map((row) => [row, attempts.get(row) ?? assert.fail('it is prepared')]));
}

/**
 * Tries each operation. Messages that must not arrive are looked for at the very end, so they have had the most time.
 * @param withheld the outcome if a message does not arrive; null: messages are not sent, and a granted subscription is done.
 */
async function assertColumn(
  scene: Scene,
  attempts: ReadonlyMap<Operation, Attempt>,
  expectedOf: (operation: Operation) => Outcome,
  withheld: Outcome | null,
): Promise<void> {
  const rows = [...attempts.keys()];
  const results: (Outcome | Delivery)[] = [];
  for (const attempt of attempts.values()) {
    const result = await attempt();
    if (typeof result !== 'string' && withheld !== null) await result.send();
    results.push(result);
  }
  await scene.settle(); // A round trip to every shard, behind the last message.
  const outcomeAt = (at: number): Outcome => {
    const result = results[at];
    if (typeof result === 'string') return result;
    if (result.isAnswer === true) return result.hasArrived() ? 'done' : 'limited';
    return withheld === null || result.hasArrived() ? 'done' : withheld;
  };
  const isAwaited = (each: Operation, at: number): boolean =>
    typeof results[at] !== 'string' && expectedOf(each) === 'done' && outcomeAt(at) !== 'done';
  const wrong = (): string[] =>
    rows.flatMap((each, at) => (outcomeAt(at) === expectedOf(each) ? [] : [`${nameOf(each)}: ${outcomeAt(at)}, not ${expectedOf(each)}`]));
  await eventually('all messages have arrived', () => !rows.some(isAwaited), ARRIVAL_MS_MAX).catch(() => {}); // The assertion names them.
  assert.deepEqual(wrong(), []);
  scene.removeAfterTest();
}

test('operations: the manual lists each request beside each right that it needs', () => {
  const lines = readFileSync('docs/access.md', 'utf8').split('\n');
  const missing = OPERATIONS.flatMap(({ request, needs }) =>
    needs.flatMap((right) => {
      if (right === 'describe-stream' && needs.some((other) => other !== right && other.endsWith('-stream'))) return []; // It is included.
      const line = lines.find((each) => each.startsWith(`| ${right === 'superuser' ? right : `\`${right}\``} |`)) ?? '';
      return line.split(/[^\w.]+|\.(?!\w)/).includes(request) ? [] : [`${request}: ${right}`];
    }),
  );
  assert.deepEqual(missing, []);
});

suite('operations', { concurrency: 8 }, () => {
  test('operations: every protocol has a table, with a row for each request that it offers', async (context) => {
    const folders = readdirSync('src/protocols', { withFileTypes: true }).flatMap((entry) => (entry.isDirectory() ? [entry.name] : []));
    assert.deepEqual(Object.keys(TABLES).sort(), folders.sort());
    const scene = await openScene(context, true);
    for (const { operations, offered } of Object.values(TABLES)) {
      const hasRow = (name: string): boolean =>
        operations.some(({ request, variant = '' }) => request === name || variant.split(' ').includes(name));
      assert.deepEqual(
        (await offered(scene)).filter((name) => !hasRow(name)),
        [],
      );
    }
  });

  for (const column of RIGHTS_COLUMNS.filter((each, at) => actionOf(each) === 'superuser' || isSampled(at)))
    test(`operations: with ${column.name}, a client can do what that allows and nothing else`, async (context) => {
      const scene = await openScene(context, column.allowed.includes('superuser'));
      await writeRules(scene, column);
      await assertColumn(
        scene,
        await prepareAll(scene, rowsOf(column)),
        ({ needs }) => (needs.every((right) => holds(column, right)) ? 'done' : 'refused'),
        'refused',
      );
    });
});

// These run one at a time, because a change of any tenant's limits ends the pauses of all connections.
suite('operations under quotas', () => {
  for (const [quota, exhaust] of Object.entries(QUOTA_COLUMNS))
    test(`operations: the quota ${quota} limits what it is about and nothing else`, async (context) => {
      const scene = await openScene(context, true);
      const attempts = await prepareAll(scene, OPERATIONS);
      await exhaust(scene);
      // Under the other quotas root cannot publish, or no delivery depends on them.
      const withheld = quota === 'consumer_byte_rate' || quota === 'subscriptions' ? 'limited' : null;
      await assertColumn(
        scene,
        attempts,
        ({ limitedBy = [] }) => (limitedBy.some((each) => each === quota) ? 'limited' : 'done'),
        withheld,
      );
    });
});
