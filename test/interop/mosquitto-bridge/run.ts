import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { startMosquitto } from '../../clients/mosquitto.js';
import { said } from '../../clients/run-ctl.js';
import { connectInbox } from '../../clients/running-broker.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';

/* A site's Mosquitto has the default settings of a bridge, so its will and its state go to `$SYS`, for which its user has no rule. */

const PASSWORD = 'secret-of-site';
const VERSIONS = ['mqttv31', 'mqttv311', 'mqttv50'];

// Users and rules would reach the other jobs, so this one has its own broker.
test("Mosquitto's bridge carries both ways in each version, with a user whose only rule is #", async (context) => {
  const broker = await BrokerProcess.start(context);
  const passwordFile = join(broker.dataPath, 'password');
  writeFileSync(passwordFile, PASSWORD);
  await said(broker, 'user', 'add', 'site', '--password-file', passwordFile);
  await said(broker, 'acl', 'add', 'site', 'allow', '#', '--user', 'site', '--yes');
  const office = await connectInbox(context, broker.url, { username: 'site', password: PASSWORD });
  await office.client.subscribeAsync('+/up', { qos: 1 });
  const bridges = VERSIONS.flatMap((version) => [
    `connection ${version}`,
    `address 127.0.0.1:${broker.portOf('mqtt.tcp')}`,
    `bridge_protocol_version ${version}`,
    'remote_username site',
    `remote_password ${PASSWORD}`,
    `topic ${version}/# both 1`,
  ]);
  const url = await startMosquitto(context, ...bridges);
  const isListening = (): Promise<boolean> => connectInbox(context, url).then(Boolean, () => false);
  await eventually('Mosquitto listens', isListening);
  const site = await connectInbox(context, url);
  await site.client.subscribeAsync('+/down', { qos: 1 });
  // Retained messages cross whenever the bridge has connected.
  for (const version of VERSIONS) {
    await site.client.publishAsync(`${version}/up`, 'reading', { qos: 1, retain: true });
    await office.client.publishAsync(`${version}/down`, 'command', { qos: 1, retain: true });
  }
  for (const [{ inbox }, level] of [
    [office, 'up'],
    [site, 'down'],
  ] as const) {
    const topics = (): string[] => [...new Set(inbox.messages.map(({ topic }) => topic))].sort();
    await eventually(`all messages have gone ${level}`, () => topics().length >= VERSIONS.length, 60_000);
    assert.deepEqual(
      topics(),
      VERSIONS.map((version) => `${version}/${level}`),
    );
  }
});
