import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { read, said } from '../clients/run-ctl.js';
import { HAS_KCAT } from '../cluster/faults/kcat-load.js';
import type { BrokerProcess } from '../harness/broker-process.js';
import { eventually, pass } from '../resilience/deadline.js';
import type { ProxiedRequest, ProxyMode } from '../storage/objects/faulty-proxy.js';
import { NO_S3 } from '../storage/objects/servers.js';
import { isAlarmed, startBehindProxy } from './proxied-store.js';
import { fetchAll, listen, numbersBelow, payloadOf, publish, statusOf, untilEvicted, WAIT_MS } from './tiered-broker.js';

const skip = NO_S3 || (!HAS_KCAT && 'kcat is not installed');
/** More than a segment. */
const STEP = 300;
/** So much more than a segment that the first of them are evicted whenever `untilEvicted` returns. */
const COLD = 400;
/** For the test that counts the bytes of records, and looks for their payloads in the files. */
const UNCOMPRESSED = 'journal.compression_rate=0';
const OUTAGE_MS = 120_000;
const IS_FULL = process.env.TIERING_FAULTS === 'all';
const FILTERS = { sleeper: 'history/#', worker: '$share/workers/history/#' };
/** With these the store gives readers nothing. With the other faults of GET, some of their attempts may succeed. */
const REFUSALS: readonly ProxyMode[] = ['unavailable', 'expired-token', 'no-bucket'];
/** A short run has the faults that a store can hide from the engine, and one refusal. */
const SHORT_MODES: readonly ProxyMode[] = ['lost-put', 'flipped-get', 'expired-token'];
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

interface Readers {
  /** What each has got so far. The Kafka consumer tells only when it has ended. */
  readonly numbers: readonly (readonly number[])[];
  /** Waits until each has all records below `end`, unchanged and in order, and disconnects them. */
  expectTo(end: number): Promise<void>;
}

/** Sessions and queues read an evicted record from its segment for as long as that has not been rewritten. */
function isInSegment({ dataPath }: BrokerProcess, number: number): boolean {
  const journal = join(dataPath, 'journal');
  try {
    return readdirSync(journal, { recursive: true, encoding: 'utf8' })
      .filter((path) => basename(path).startsWith('segment-'))
      .some((path) => readFileSync(join(journal, path)).includes(payloadOf(number)));
  } catch (error) {
    if (error instanceof Error && Reflect.get(error, 'code') === 'ENOENT') return true; // A file was removed meanwhile.
    throw error;
  }
}

/** Starts a Kafka consumer, a session and a member of a shared queue, all of which have read the records before `from`. */
async function startReaders(context: TestContext, broker: BrokerProcess, from: number): Promise<Readers> {
  const fetched: number[] = [];
  const fetching = fetchAll(broker, String(from), OUTAGE_MS + 2 * WAIT_MS).then((numbers) => fetched.push(...numbers));
  fetching.catch(() => {}); // `expectTo` reports it.
  const [[sleeper, kept], [worker, shared]] = [await listen(context, broker, 'sleeper'), await listen(context, broker, 'worker')];
  return {
    numbers: [fetched, kept, shared],
    async expectTo(end) {
      await fetching;
      await eventually('the MQTT readers have all messages', () => Math.min(kept.length, shared.length) >= end - from, WAIT_MS);
      await Promise.all([sleeper.endAsync(), worker.endAsync()]);
      for (const numbers of [fetched, kept, shared]) assert.deepEqual(numbers, numbersBelow(end).slice(from));
    },
  };
}

test('tiering: each fault of the store raises an alarm, nothing unverified is evicted, no reader skips, and work resumes', {
  skip,
}, async (context) => {
  const [broker, proxy] = await startBehindProxy(context, UNCOMPRESSED);
  for (const [clientId, filter] of Object.entries(FILTERS)) {
    const [client] = await listen(context, broker, clientId);
    await client.subscribeAsync(filter, { qos: 1 });
    await client.endAsync();
  }
  let rangesAsked = 0;
  proxy.before = ({ range }) => {
    if (range !== null) rangesAsked += 1;
  };
  let count = 0;
  for (const mode of IS_FULL ? MODES : SHORT_MODES) {
    // Nobody has read these records, so no cache has them.
    const from = count;
    await publish(broker, from, from + COLD);
    await untilEvicted(broker);
    await eventually('a record that the readers need has left the disk', () => !isInSegment(broker, from + 1), WAIT_MS);
    const before = await statusOf(broker);
    proxy.mode = mode;
    const startMs = performance.now();
    count = from + COLD + STEP;
    await publish(broker, from + COLD, count);
    await eventually(`an alarm about ${mode}`, () => isAlarmed(broker), 60_000);
    context.diagnostic(`${mode}: alarm after ${Math.round(performance.now() - startMs)} ms`);

    rangesAsked = 0;
    const readers = await startReaders(context, broker, from);
    const isReadable = mode.endsWith('-put');
    if (isReadable) await readers.expectTo(count);
    await eventually(`the readers meet ${mode}`, () => rangesAsked >= (isReadable ? 1 : 3), WAIT_MS);
    if (mode === 'unavailable') await pass(OUTAGE_MS);
    if (REFUSALS.includes(mode)) assert.ok(!readers.numbers.flat().some((number) => number > from), `${mode}: the readers wait`);
    await said(broker, 'storage', 'evict');
    const during = await statusOf(broker);
    assert.ok(during.objects === before.objects && during.localBytes >= STEP * 4000, `${mode}: ${JSON.stringify(during)}`);

    proxy.mode = 'pass';
    if (!isReadable) await readers.expectTo(count);
    await untilEvicted(broker);
    await eventually(`the end of the alarm about ${mode}`, () => !isAlarmed(broker), WAIT_MS);
  }
  assert.deepEqual(await fetchAll(broker), numbersBelow(count));
});

// A broker by itself commits in another way than a cluster, whose test is cluster/faults/tiering-kills.slow.test.ts.
test('tiering: after a kill at each step of an upload and of a deletion, the manifest and the bucket agree', {
  skip,
}, async (context) => {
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
