import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { FREE_PORTS, PLAIN_MQTT } from '../../../bench/robust-bench/free-ports.js';
import { seededRandom, TEST_DISK } from '../../durability/run-options.js';
import { eventually } from '../../resilience/deadline.js';

const BROKER = fileURLToPath(new URL('./worker-broker.js', import.meta.url));
const KILLS = Number(process.env.QUEUE_KILLS ?? 5);
const SHARDS = 3;
const DEADLINE_MS = 120_000;
const SETTINGS = [`runtime.shards=${SHARDS}`, ...FREE_PORTS, ...PLAIN_MQTT, 'cluster.port=0'];

test(`queues: after ${KILLS} kills of a real broker no stored message is lost, and none returns that was accepted`, async (context) => {
  const random = seededRandom();
  context.diagnostic(`TEST_SEED=${random.seed}`);
  const folder = mkdtempSync(join(TEST_DISK, 'robustmq-queues-'));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  const open = new Set<string>();
  const accepting = new Set<string>();
  const accepted = new Set<string>();
  const returned: string[] = [];

  /** Runs the broker until its lines meet the condition, and kills it. */
  const live = async (life: string, isEnough: (lines: readonly string[][]) => boolean): Promise<void> => {
    const path = join(folder, `${life}.log`);
    const read = (): string[][] => Array.from(readFileSync(path, 'utf8').matchAll(/^(\S+) (\S+)\n/gm), (match) => match.slice(1));
    const output = openSync(path, 'a');
    const child = spawn(process.execPath, [BROKER, `data_path=${join(folder, 'data')}`, ...SETTINGS], {
      stdio: ['ignore', output, 'inherit'],
      env: { ...process.env, QUEUE_LIFE: life },
    });
    const closed = once(child, 'close');
    closeSync(output);
    try {
      await eventually(`life ${life} has done its work`, () => child.exitCode !== null || isEnough(read()), DEADLINE_MS);
      assert.equal(child.exitCode, null, 'the broker runs');
    } finally {
      child.kill('SIGKILL');
      await closed;
    }
    for (const [what, text] of read()) {
      if (what === 'accepting' && accepted.has(text)) returned.push(text);
      if (what === 'accepting') open.delete(text);
      if (what === 'stored' && !accepting.has(text)) open.add(text);
      ({ accepting, accepted })[what]?.add(text);
    }
  };

  for (let life = 0; life < KILLS; life += 1) {
    const wanted = 100 + random.below(2000);
    await live(String(life), (lines) => lines.filter(([what]) => what === 'stored').length >= wanted);
  }
  const backlog = open.size;
  await live('last', (lines) => {
    const taken = new Set(lines.flatMap(([what, text]) => (what === 'accepting' ? [text] : [])));
    const empty = new Set(lines.flatMap(([what, text]) => (what === 'empty' ? [text] : [])));
    return empty.size === SHARDS && [...open].every((text) => taken.has(text));
  });
  assert.ok(backlog > 0 && accepted.size > 0, 'messages were accepted, and others waited for the last life');
  assert.deepEqual([[...open], returned], [[], []]);
  context.diagnostic(`${accepted.size} messages accepted; ${backlog} waited for the last life`);
});
