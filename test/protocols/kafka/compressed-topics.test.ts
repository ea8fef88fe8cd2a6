import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { COMPRESSIONS } from '../../../src/broker/topics/publish/checked-batch.js';
import { CREATE_TOPICS } from '../../../src/protocols/kafka/messages/topics.js';
import { listenerOf } from '../../runtime/listener-rig.js';
import { sharedNode } from '../../runtime/shared-node.js';
import { KafkaClient } from './kafka-client.js';

const LINES = Array.from({ length: 5000 }, (_, i) => `{"sensor":${i % 97},"celsius":${(i * 7) % 40}.5,"at":${i}}\n`).join('');

const hasKcat = spawnSync('kcat', ['-V']).status === 0;
test('kafka: librdkafka reads what a topic compresses its own way', { skip: hasKcat ? false : 'kcat is not installed' }, async () => {
  const { port } = listenerOf(await sharedNode('runtime.shards=3', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'), 'kafka.tcp');
  const client = await KafkaClient.connect(port);
  for (const compression of Object.keys(COMPRESSIONS)) {
    const name = `packed-${compression}`;
    const configs = [{ name: 'compression.type', value: compression }];
    const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs }];
    assert.equal((await client.ask(CREATE_TOPICS, 4, { topics, timeoutMs: 30_000, validateOnly: false })).topics[0].errorCode, 0);
    await kcat(port, ['-P', '-t', name], LINES);
    assert.equal(await kcat(port, ['-C', '-t', name, '-e', '-q', '-X', 'check.crcs=true'], ''), LINES, compression);
  }
  client.close();
});

function kcat(port: number, args: readonly string[], input: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { encoding: 'utf8', timeout: 60_000, maxBuffer: 2 ** 24 } as const;
    const child = execFile('kcat', ['-b', `127.0.0.1:${port}`, ...args], options, (error, output) =>
      error === null ? resolve(output) : reject(error),
    );
    child.stdin?.end(input);
  });
}
