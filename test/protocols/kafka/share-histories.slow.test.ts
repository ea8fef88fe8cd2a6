import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { Broker } from '../../interop/histories/side.js';
import { firstDifference, type Step } from '../../interop/share-histories/justified.js';
import { play, waitsForLocks } from '../../interop/share-histories/play.js';
import { listenerOf } from '../../runtime/listener-rig.js';
import { WITH_SHARE_GROUPS } from '../../runtime/operations/operators/answers/share-rig.js';
import { sharedNode } from '../../runtime/shared-node.js';
import { ROOT } from '../../source-files.js';

/** `npm run interop` runs it against Apache Kafka. */
export const AGAINST_APACHE_KAFKA: URL = new URL('../../interop/share-histories/run.js', import.meta.url);

const RECORDED = join(ROOT, 'test/interop/share-histories/recorded');
const AT_ONCE = 3;
const SEEDS = Array.from({ length: 29 }, (_, at) => at + 1).filter((seed) => !waitsForLocks(seed));

test('share histories: random requests have the outcomes that were recorded from Apache Kafka', async (context) => {
  const broker = await Broker.open(listenerOf(await sharedNode(...WITH_SHARE_GROUPS), 'kafka.tcp').port, 'recorded');
  context.after(() => broker.close());
  const differencesOf = async (seed: number): Promise<object[]> => {
    const expected: Step[] = JSON.parse(gunzipSync(readFileSync(join(RECORDED, `${seed}.json.gz`))).toString());
    const ours = await play(seed, broker, { expected, quietMs: 0, settleMs: 10_000 });
    const at = firstDifference(ours, expected);
    return at === -1 ? [] : [{ seed, step: at + 1, ours: ours[at], recorded: expected[at] }];
  };
  // A history must end before its locks expire, so only a few run at the same time.
  for (let at = 0; at < SEEDS.length; at += AT_ONCE)
    assert.deepEqual((await Promise.all(SEEDS.slice(at, at + AT_ONCE).map(differencesOf))).flat(), []);
});

test('share histories: only the justified differences are accepted', () => {
  const agree = (action: string, ours: string, theirs: string): boolean => firstDifference([[action, ours]], [[action, theirs]]) === -1;
  assert.equal(agree('offsets', '0 0:5+2', '0 0:3+2'), true, 'a newer start offset');
  assert.equal(agree('offsets', '0 0:3+2', '0 0:5+2'), false, 'an older start offset');
  assert.equal(agree('offsets', '0 0:5+3', '0 0:5+2'), false, 'another lag');
  assert.equal(agree('drain m1', '0/0:job1#1', '0/0:job1#2'), false, 'another delivery count');
  assert.equal(agree('drain m1', '0/0:job1#1', '0/0:job1#1 0/1:job2#1'), false, 'a missing record');
  assert.equal(firstDifference([], [['join m1', '0']]), 0, 'a missing step');
});
