import assert from 'node:assert/strict';
import { connect, connectAsync, type MqttClient } from 'mqtt';

/* What the archives have since format 19: sleeping devices whose filters have a shape and share indexes, and a session with a split row. */

// Default off: without these thresholds, a small fleet sleeps at once and gets shapes.
export const FLEET_SETTINGS: readonly string[] = ['mqtt.sleep_after=0', 'mqtt.filter_shapes_from=0', 'mqtt.filter_indexes_max=1'];
const DEVICES = Array.from({ length: 40 }, (_, number) => number);
const GATEWAY_TOPICS = Array.from({ length: 400 }, (_, number) => `gateway/sensor-${number}/settings`);

function resume(url: string, clientId: string): Promise<MqttClient> {
  return connectAsync(url, { clientId, clean: false, reconnectPeriod: 0 });
}

async function subscribeAndLeave(url: string, clientId: string, filters: string[]): Promise<void> {
  const client = await resume(url, clientId);
  await client.subscribeAsync(filters, { qos: 1 });
  await client.endAsync();
}

export async function fillFleet(url: string): Promise<void> {
  for (const number of DEVICES) await subscribeAndLeave(url, `sleeper-${number}`, [`sleepers/${number}/#`]);
  await subscribeAndLeave(url, 'fleet-gateway', GATEWAY_TOPICS);
  const sender = await connectAsync(url);
  for (const number of DEVICES) await sender.publishAsync(`sleepers/${number}/open`, 'stored', { qos: 1 });
  await sender.publishAsync(GATEWAY_TOPICS[399], 'stored', { qos: 1 });
  await sender.endAsync();
}

/** Each session must get the stored message, and then one that is published before it wakes. @throws Error otherwise. */
export async function expectFleet(url: string): Promise<void> {
  const sessions = [...DEVICES.map((number) => [`sleeper-${number}`, `sleepers/${number}/open`]), ['fleet-gateway', GATEWAY_TOPICS[399]]];
  const sender = await connectAsync(url);
  for (const [, topic] of sessions) await sender.publishAsync(topic, 'new', { qos: 1 });
  await sender.endAsync();
  for (const [clientId, topic] of sessions) {
    const client = connect(url, { clientId, clean: false, reconnectPeriod: 0 });
    const messages: string[] = [];
    await new Promise<void>((resolve) => {
      client.on('message', (name, payload) => {
        messages.push(`${name} ${payload}`);
        if (String(payload) === 'new') resolve();
      });
    });
    await client.endAsync();
    assert.deepEqual(messages, [`${topic} stored`, `${topic} new`]);
  }
}
