import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { NO_PARTITION_BLOCKS } from '../../clients/three-shards.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { createTopic } from '../../protocols/kafka/batches.js';
import { KafkaClient } from '../../protocols/kafka/kafka-client.js';
import { countOf, seededRandom } from '../run-options.js';
import { JOBS, type ShareLink, ShareLoad } from './load.js';

const KILLS = countOf('SHARE_KILLS', 3);

/** @param portOf returns null while no broker runs, because the port of a dead broker may be another program's. */
function linkTo(portOf: () => number | null): ShareLink {
  let client: KafkaClient | null = null;
  const close = (): void => {
    client?.close();
    client = null;
  };
  return {
    close,
    async ask(api, version, request) {
      const port = portOf();
      if (port !== null) client ??= await KafkaClient.connect(port).catch(() => null);
      if (client === null) return null;
      const response = await Promise.race([client.ask(api, version, request).catch(() => null), client.closed.then(() => null)]);
      if (response === null) close();
      return response;
    },
  };
}

test(`share groups: ${KILLS} kills lose no record and bring back no accepted one`, {
  timeout: 300_000 + KILLS * 30_000,
}, async (context) => {
  const random = seededRandom();
  // Default off: the jobs must be in several log groups, which commit on their own.
  const broker = new BrokerProcess({ settings: [NO_PARTITION_BLOCKS, 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'] });
  let port: number | null = null;
  const load = new ShareLoad({ newLink: () => linkTo(() => port), random, paceMs: 4, keepsLocks: false, sleep, nowMs: Date.now });
  context.diagnostic(`TEST_SEED=${random.seed}`);
  context.after(async () => {
    port = null;
    load.close();
    await broker.dispose();
  });
  for (let cycle = 0; ; cycle += 1) {
    await broker.start();
    port = broker.portOf('kafka.tcp');
    if (cycle === 0) {
      const admin = await KafkaClient.connect(port);
      await createTopic(admin, JOBS.name, JOBS.partitions);
      admin.close();
      await load.start();
    }
    const goal = load.ledger.settledCount + 30 + random.below(200);
    while (load.ledger.settledCount < goal) await sleep(2, undefined, { signal: context.signal });
    if (cycle === KILLS) break;
    port = null;
    await broker.kill();
    broker.set(`runtime.shards=${cycle % 5 === 1 ? 2 : 3}`);
  }
  assert.deepEqual((await load.finish()).slice(0, 20), []);
  assert.deepEqual(
    broker.log.filter(({ level }) => level === 'error' || level === 'fatal'),
    [],
  );
  context.diagnostic(`${load.ledger.settledCount} records were settled`);
});
