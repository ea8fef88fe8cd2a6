import assert from 'node:assert/strict';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, type IDisconnectPacket } from 'mqtt';
import { API_VERSIONS } from '../../src/protocols/kafka/messages/connection.js';
import { spawnShard } from '../../src/runtime/serving/shard/spawn.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { eventually } from '../resilience/deadline.js';
import { DEADLINE_MS, open, settingsFor, TRANSPORTS, withNode } from '../runtime/running-node.js';

const WHY = 'this node is in a minority';
const ENTRY = new URL('./unavailable-shard.js', import.meta.url);

test('unavailable: clients are sent away with the reason, wills go out once, and all may return', { timeout: DEADLINE_MS }, async () => {
  // One shard: each shard is told by itself, and the test must know when all are.
  const base = settingsFor(TRANSPORTS[0], 1);
  const settings = { ...base, kafka: { ...base.kafka, tcp: { ...base.kafka.tcp, enabled: true, port: 0 } } };
  const file = join(settings.data_path, 'unavailable');
  const setReason = (why: string): void => {
    writeFileSync(`${file}.new`, why);
    renameSync(`${file}.new`, file);
  };
  setReason('');
  const run: Parameters<typeof withNode>[1] = async ({ listeners }) => {
    const urlOf = (wanted: string): string => listeners.find(({ name }) => name === wanted)?.url ?? assert.fail(wanted);
    const [url, kafkaPort] = [urlOf('mqtt.tcp'), Number(new URL(urlOf('kafka.tcp')).port)];
    const persistent = { clientId: 'watcher', clean: false, properties: { sessionExpiryInterval: 600 } };
    const watcher = await open(url, persistent);
    await watcher.subscribeAsync('state', { qos: 1 });
    await watcher.endAsync();
    const device = await open(url, { will: { topic: 'state', payload: Buffer.from('gone'), qos: 1 } });
    const disconnect = new Promise<IDisconnectPacket>((resolve) => device.once('disconnect', resolve));
    const kafka = await KafkaClient.connect(kafkaPort);
    await kafka.ask(API_VERSIONS, 0, { clientSoftwareName: '', clientSoftwareVersion: '' });

    setReason(WHY);
    const { reasonCode, properties } = await disconnect;
    assert.deepEqual([reasonCode, properties?.reasonString], [0x8b, WHY]);
    await kafka.closed;
    await assert.rejects(open(url), { code: 0x88 });
    await assert.rejects(open(url, { protocolVersion: 4 }), { code: 3 });
    await (await KafkaClient.connect(kafkaPort)).closed;

    setReason('');
    const publishBack = async (): Promise<boolean> => {
      const client = await open(url).catch(() => null);
      await client?.publishAsync('state', 'back', { qos: 1 });
      await client?.endAsync();
      return client !== null;
    };
    await eventually('clients are let in again', publishBack);
    const heard: string[] = [];
    const returned = connect(url, { ...persistent, protocolVersion: 5, reconnectPeriod: 0 });
    returned.on('message', (_topic, payload) => heard.push(String(payload)));
    await eventually('the session gets what waited', () => heard.includes('back'));
    assert.deepEqual(heard, ['gone', 'back']);
    await returned.endAsync();
    device.end(true);
  };
  await withNode(settings, run, { spawn: (handOver, events) => spawnShard(handOver, events, ENTRY) });
});
