import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { clockOf, unpackData } from '../durability/formats/archive.js';
import { expectContent } from '../durability/formats/content.js';
import { ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { eventually } from '../resilience/deadline.js';

/* A directory that an older version wrote grows to three nodes under load. CLUSTER_FAULTS=full tries every format, else the oldest. */

const ARCHIVES = fileURLToPath(new URL('../../../test/durability/formats/', import.meta.url));
const NAMES = process.env.CLUSTER_FAULTS === 'full' ? readdirSync(ARCHIVES).filter((name) => name.endsWith('.gz')) : ['format-1.gz'];
/** The sessions in the archives are anonymous, and the newer archives have had a user. */
const ANONYMOUS = 'auth.anonymous=true';
const READER = { clientId: 'reader', clean: false, properties: { sessionExpiryInterval: 3600 } };

for (const name of NAMES)
  test(`old data: a directory grows to three nodes, and outlives its first node (${name})`, {
    timeout: 5 * DEADLINE_MS,
  }, async (context) => {
    const first = await ClusterNode.prepareAlone(context, 'n1', 'runtime.shards=3', ANONYMOUS);
    unpackData(readFileSync(join(ARCHIVES, name)), first.dataPath);
    const [second, third] = [
      await ClusterNode.prepareAlone(context, 'n2', ANONYMOUS),
      await ClusterNode.prepareAlone(context, 'n3', ANONYMOUS),
    ];
    const clock = clockOf(name);
    await Promise.all([first, second, third].map((node) => node.start(clock)));
    const reader = await first.connect(READER);
    await reader.subscribeAsync('load', { qos: 1 });
    await reader.endAsync();

    const writer = await first.connect({ ...READER, clientId: 'writer' });
    let [acknowledged, isGrowing] = [0, true];
    const load = (async (): Promise<void> => {
      for (; isGrowing; acknowledged++) {
        await writer.publishAsync('load', String(acknowledged), { qos: 2 });
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    })();
    try {
      await second.join(first);
      await third.join(first);
    } finally {
      isGrowing = false;
    }
    await load;
    await first.kill();

    const received: string[] = [];
    await third.connect(READER, (payload) => received.push(payload));
    await eventually('the reader has what was acknowledged', () => received.length >= acknowledged, DEADLINE_MS);
    assert.deepEqual(
      received,
      Array.from({ length: acknowledged }, (_, at) => String(at)),
    );
    await eventually('the second node is ready', () => second.isReady(), DEADLINE_MS);
    await expectContent(second.mqttUrl);
  });
