import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import mqtt from 'mqtt';

/* Node-RED's `mqtt in` nodes share a connection, and their filters overlap. Each passes what it gets to `seen/NAME`. */

const { MQTT_PORT: port, TOPIC: root } = process.env;
const FILTERS = { all: 'home/#', level: 'home/+', door: 'home/door', shared: 'home/door' };
const CONNECTIONS = { v5: [5, true], 'v5-kept': [5, false], v4: [4, true] };
const MESSAGES = 10;

const flows = [
  { id: 'tab', type: 'tab' },
  { id: 'answers', type: 'mqtt-broker', broker: '127.0.0.1', port },
];
const names = [];
for (const [broker, [version, cleansession]] of Object.entries(CONNECTIONS)) {
  const session = { clientid: `${root}-${broker}`, cleansession, sessionExpiry: cleansession ? '' : '60' };
  flows.push({ id: broker, type: 'mqtt-broker', broker: '127.0.0.1', port, protocolVersion: String(version), ...session });
  for (const [at, [node, filter]] of Object.entries(FILTERS).entries()) {
    // Without identifiers, Node-RED cannot tell the messages of a shared subscription from the others.
    if (node === 'shared' && version === 4) continue;
    const name = `${broker}-${node}`;
    const topic = `${node === 'shared' ? `$share/${broker}/` : ''}${root}/${filter}`;
    names.push(name);
    flows.push(
      { id: `in-${name}`, z: 'tab', type: 'mqtt in', broker, topic, qos: String(at % 3), datatype: 'utf8', wires: [[`out-${name}`]] },
      { id: `out-${name}`, z: 'tab', type: 'mqtt out', broker: 'answers', topic: `${root}/seen/${name}`, qos: '1', retain: 'false' },
    );
  }
}

const folder = mkdtempSync(join(tmpdir(), 'robustmq-node-red-'));
const settings = { flowFile: 'flows.json', httpAdminRoot: false, httpNodeRoot: false, telemetry: { enabled: false } };
writeFileSync(join(folder, 'flows.json'), JSON.stringify(flows));
writeFileSync(join(folder, 'settings.js'), `module.exports = ${JSON.stringify(settings)};`);
writeFileSync(join(folder, 'package.json'), '{}');
const nodeRed = spawn(process.execPath, ['node_modules/node-red/red.js', '-u', folder], { stdio: ['ignore', 'inherit', 'inherit'] });
const exit = once(nodeRed, 'exit');
try {
  const client = await mqtt.connectAsync(`mqtt://127.0.0.1:${port}`, { reconnectPeriod: 0 });
  const seen = new Map(names.map((name) => [name, []]));
  client.on('message', (topic, payload) => seen.get(topic.split('/').at(-1)).push(String(payload)));
  await client.subscribeAsync(`${root}/seen/#`, { qos: 1 });
  /** Repeats a message until every node has passed it on. */
  const reachAll = async (payload, qos) => {
    for (const endMs = Date.now() + 120_000; !names.every((name) => seen.get(name).includes(payload)); await sleep(200)) {
      assert.ok(Date.now() < endMs, `these nodes get nothing: ${names.filter((name) => !seen.get(name).includes(payload))}`);
      await client.publishAsync(`${root}/home/door`, payload, { qos });
    }
  };
  await reachAll('probe', 1);
  for (const qos of [0, 1, 2]) {
    const sent = Array.from({ length: MESSAGES }, (_, at) => `qos-${qos} ${at}`);
    await Promise.all(sent.map((payload) => client.publishAsync(`${root}/home/door`, payload, { qos })));
    await reachAll(`end ${qos}`, qos);
    for (const [name, payloads] of seen)
      assert.deepEqual(
        payloads.filter((payload) => payload.startsWith(`qos-${qos}`)),
        sent,
        name,
      );
    console.log(`ok each of ${names.length} nodes with overlapping filters gets each message of QoS ${qos} once`);
  }
  await client.endAsync();
} finally {
  nodeRed.kill();
  await exit;
  rmSync(folder, { recursive: true, force: true });
}
