import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { read, said } from '../clients/run-ctl.js';
import { HAS_KCAT } from '../cluster/faults/kcat-load.js';
import { eventually, pass } from '../resilience/deadline.js';
import { FaultyProxy, type ProxiedRequest, type ProxyMode } from '../storage/objects/faulty-proxy.js';
import { NO_S3, startS3 } from '../storage/objects/servers.js';
import { DurableBroker } from './durable-broker.js';
import { countOf } from './run-options.js';
import { createHistory, fetchAll, numbersBelow, publish, statusOf, TIERING, untilEvicted, WAIT_MS } from './tiered-broker.js';

const skip = NO_S3 || (!HAS_KCAT && 'kcat is not installed');
/** More than a segment. */
const STEP = 300;
const MODES: readonly ProxyMode[] = [
  'unavailable',
  'slow',
  'truncated-get',
  'flipped-put',
  'flipped-get',
  'lost-put',
  'expired-token',
  'no-bucket',
];

async function startBehindProxy(context: TestContext): Promise<[DurableBroker, FaultyProxy]> {
  const s3 = await startS3();
  const proxy = await FaultyProxy.start(s3.endpoint);
  const remote = [`url=${s3.url}`, `endpoint=${proxy.endpoint}`, `region=${s3.region}`, `access_key_id=${s3.accessKeyId}`];
  const settings = [...remote, `secret_access_key=${s3.secretAccessKey}`].map((setting) => `storage.remote.${setting}`);
  const broker = new DurableBroker({ settings: [...TIERING, ...settings] });
  context.after(async () => {
    await broker.dispose();
    await proxy.stop();
    await s3.stop();
  });
  await broker.start();
  await createHistory(broker);
  return [broker, proxy];
}

function isAlarmed({ log }: DurableBroker): boolean {
  return log.findLast((line) => Reflect.get(line, 'alarm') === 'store-failing')?.event === 'alarm.activated';
}

test('tiering: each fault of the store raises an alarm, nothing unverified is evicted, and work resumes', { skip }, async (context) => {
  const [broker, proxy] = await startBehindProxy(context);
  await publish(broker, 0, STEP);
  await untilEvicted(broker);
  let count = STEP;
  // A short run has the faults that a store can hide from the engine.
  for (const mode of process.env.TIERING_FAULTS === 'all' ? MODES : (['lost-put', 'flipped-get'] as const)) {
    const before = await statusOf(broker);
    proxy.mode = mode;
    const startMs = performance.now();
    await publish(broker, count, count + STEP);
    count += STEP;
    await eventually(`an alarm about ${mode}`, () => isAlarmed(broker), 60_000);
    context.diagnostic(`${mode}: alarm after ${Math.round(performance.now() - startMs)} ms`);
    if (mode === 'unavailable') await pass(120_000);
    await said(broker, 'storage', 'evict');
    const during = await statusOf(broker);
    assert.ok(during.objects === before.objects && during.localBytes >= STEP * 4000, `${mode}: ${JSON.stringify(during)}`);
    proxy.mode = 'pass';
    await untilEvicted(broker);
    await eventually(`the end of the alarm about ${mode}`, () => !isAlarmed(broker), WAIT_MS);
  }
  assert.deepEqual(await fetchAll(broker), numbersBelow(count));
});

test('tiering: after a kill at each step of an upload and of a deletion, the manifest and the bucket agree', { skip }, async (context) => {
  const [broker, proxy] = await startBehindProxy(context);
  const stored = new Set<string>();
  let awaited: { readonly step: string; readonly onKilled: (ending: Promise<unknown>) => void } | null = null;
  let losesAnswers = false;
  const onStep = async (when: string, { method, path }: ProxiedRequest): Promise<unknown> => {
    const step = `${when} ${method}`;
    if (!path.includes('/parts/')) return null;
    if (step === 'after PUT') stored.add(path);
    if (step === 'after DELETE') stored.delete(path);
    if (step === 'after PUT' && losesAnswers) return 'drop';
    if (awaited?.step.startsWith(step) !== true) return null;
    const { step: wanted, onKilled } = awaited;
    awaited = null;
    // The manifest row, the new local start and the removal of the segment follow the verification within about two seconds.
    if (wanted.endsWith('later')) return onKilled(pass(Math.random() ** 3 * 2500).then(() => broker.kill()));
    onKilled(broker.kill());
    await broker.ended(WAIT_MS);
    return 'drop';
  };
  proxy.before = (request) => onStep('before', request);
  proxy.after = (request) => onStep('after', request);
  let count = 0;
  for (let round = 0; round < countOf('TIERING_KILL_ROUNDS', 1); round += 1)
    for (const step of ['before PUT', 'after PUT', 'after GET', 'after GET later', 'before DELETE', 'after DELETE']) {
      // Uploads fail until all messages are acknowledged. With lost answers they leave orphans to delete.
      proxy.affects = ({ path }) => path.includes('/parts/');
      losesAnswers = step.endsWith('DELETE');
      proxy.mode = losesAnswers ? 'pass' : 'unavailable';
      const before = new Set(stored);
      await publish(broker, count, count + STEP);
      count += STEP;
      if (losesAnswers) await eventually('an orphan', () => [...stored].some((path) => !before.has(path)), WAIT_MS);
      let isKilled = false;
      awaited = {
        step,
        onKilled: async (ending) => {
          await ending;
          isKilled = true;
        },
      };
      // Answers stay lost until the kill, so there is always an orphan to delete.
      proxy.mode = 'pass';
      await eventually(`a kill ${step}`, () => isKilled, WAIT_MS);
      losesAnswers = false;
      await broker.start();
    }
  await untilEvicted(broker);
  const agrees = async (): Promise<boolean> => {
    await read(broker, 'storage', 'gc');
    return (await statusOf(broker)).objects === stored.size;
  };
  await eventually('the bucket has only the objects of the manifest', agrees, WAIT_MS);
  assert.match(await said(broker, 'storage', 'verify'), new RegExp(`^OK: ${stored.size} intact`));
  assert.deepEqual(await fetchAll(broker), numbersBelow(count));
});
