import type { IConnectPacket, IPublishPacket } from 'mqtt-packet';
import type { LiveSetting } from './live-setting.js';
import { lastSeen, reasonOfEnd, type Stage } from './stage.js';

/* [mqtt]: what CONNACK offers to clients that come now, and what they may do. */

type Look = LiveSetting['look'];

/** A property of CONNACK; null: it has none. */
function connack(property: string, fields: Partial<IConnectPacket> = {}): Look {
  return async (stage) => {
    const { client, connack: packet } = await stage.client(fields);
    client.socket.destroy();
    return Reflect.get(packet.properties ?? {}, property) ?? null;
  };
}

/** The reason code of CONNACK. */
export function entry(fields: Partial<IConnectPacket> = {}, listener = 'mqtt.tcp'): Look {
  return async (stage) => {
    const { client, connack: packet } = await stage.client(fields, listener);
    client.socket.destroy();
    return packet.reasonCode;
  };
}

/** The reason code of the last of these subscriptions. */
function subscription(...filters: string[]): Look {
  return async (stage) => {
    const { client } = await stage.client();
    let code = 0;
    for (const filter of filters) code = await stage.subscribe(client, filter);
    client.socket.destroy();
    return code;
  };
}

/** The reason code of the last of some publishes. */
function publish(fields: Partial<IPublishPacket> & { readonly topic: string }, times = 1): Look {
  return async (stage) => {
    const { client } = await stage.client();
    let code = 0;
    for (let time = 0; time < times; time += 1) code = await stage.publish(client, fields);
    client.socket.destroy();
    return code;
  };
}

async function isClosedWithoutConnect(stage: Stage): Promise<boolean> {
  const client = await stage.silent();
  return lastSeen(
    () => client.isClosed,
    (isClosed) => isClosed,
    1500,
  );
}

/** How many of ten deliveries a client has that acknowledges none. */
async function unacknowledged(stage: Stage): Promise<number> {
  const { client } = await stage.client();
  await stage.subscribe(client, 'window');
  for (let i = 0; i < 10; i += 1) await stage.publish(client, { topic: 'window' });
  const count = await lastSeen(
    () => client.count('publish'),
    (seen) => seen === 10,
    500,
  );
  client.socket.destroy();
  return count;
}

/** What a client finds that was away while ten messages came: the first payload, and how many. */
async function waiting(stage: Stage): Promise<string> {
  const clientId = `away-${Math.random().toString(36).slice(2)}`;
  const durable = { clientId, clean: false, properties: { sessionExpiryInterval: 60 } };
  const { client: before } = await stage.client(durable);
  await stage.subscribe(before, `${clientId}/#`);
  before.say({ cmd: 'disconnect', reasonCode: 0 });
  await before.closed();
  const { client: publisher } = await stage.client();
  for (let i = 0; i < 10; i += 1) await stage.publish(publisher, { topic: `${clientId}/a`, payload: `${i} ${'x'.repeat(1000)}` });
  publisher.socket.destroy();
  const { client: after } = await stage.client(durable);
  await lastSeen(
    () => after.count('publish'),
    (count) => count === 10,
    700,
  );
  const first = after.packets.find((packet) => packet.cmd === 'publish');
  after.socket.destroy();
  return `${after.count('publish')} from ${first?.cmd === 'publish' ? String(first.payload).split(' ')[0] : 'none'}`;
}

/** Whether a retained message is there so long after it was published. */
function isRetained(afterMs: number): (stage: Stage) => Promise<boolean> {
  return async (stage) => {
    const { client } = await stage.client();
    const topic = `kept/${Math.random()}`;
    await stage.publish(client, { topic, retain: true, payload: 'longer than ten' });
    await new Promise((resolve) => setTimeout(resolve, afterMs));
    await stage.subscribe(client, topic);
    const count = await lastSeen(
      () => client.count('publish'),
      (seen) => seen > 0,
      400,
    );
    await stage.publish(client, { topic, retain: true, payload: '' });
    client.socket.destroy();
    return count > 0;
  };
}

/** How a client ends that publishes this much at once. */
async function endOfLongPacket(stage: Stage): Promise<number> {
  const { client } = await stage.client();
  client.say({ cmd: 'publish', topic: 'long', payload: 'x'.repeat(10_000), qos: 0, dup: false, retain: false });
  client.say({ cmd: 'pingreq' });
  await client.until(() => client.isClosed || client.count('pingresp') > 0, 'an answer');
  client.socket.destroy();
  return reasonOfEnd(client);
}

const LONG = { keepalive: 600, properties: { sessionExpiryInterval: 3600, requestResponseInformation: true } };

export const OFFERS: readonly LiveSetting[] = [
  { path: 'mqtt.receive_max', to: 7, look: connack('receiveMaximum'), sees: 7, isQuick: true },
  { path: 'mqtt.packet_bytes_max', to: 5000, look: endOfLongPacket, sees: 0x95 },
  { path: 'mqtt.topic_alias_max', to: 3, look: connack('topicAliasMaximum'), sees: 3 },
  { path: 'mqtt.keep_alive_max', to: '30s', look: connack('serverKeepAlive', LONG), sees: 30 },
  { path: 'mqtt.session_expiry_max', to: '1m', look: connack('sessionExpiryInterval', LONG), sees: 60 },
  { path: 'mqtt.qos_max', to: 1, look: connack('maximumQoS'), sees: 1, isQuick: true },
  { path: 'mqtt.retain_available', to: false, look: connack('retainAvailable'), sees: false },
  { path: 'mqtt.response_information', to: 'answers', look: connack('responseInformation', LONG), sees: 'answers' },
  { path: 'mqtt.client_id_bytes_max', to: 20, look: entry({ clientId: 'x'.repeat(30) }), sees: 0x85 },
  { path: 'mqtt.redirect', to: 'b.example', beside: { mqtt: { redirect_when: 'always' } }, look: entry(), sees: 0x9c },
  { path: 'mqtt.redirect_when', to: 'moved', beside: { mqtt: { redirect: 'b.example' } }, look: entry(), sees: 0x9d },
  { path: 'mqtt.connect_timeout', to: '300ms', look: isClosedWithoutConnect, sees: true },
  { path: 'mqtt.topic_levels_max', to: 3, look: subscription('a/b/c/d'), sees: 0x97 },
  { path: 'mqtt.subscriptions_max', to: 1, look: subscription('a', 'b'), sees: 0x97 },
  { path: 'mqtt.exclusive_subscriptions', to: false, look: subscription('$exclusive/a'), sees: 0x8f },
  { path: 'mqtt.replays_max', to: 0, look: subscription('$replay/10m/a'), sees: 0x8f },
  { path: 'mqtt.delayed_messages_max', to: 0, look: publish({ topic: '$delayed/1/a' }), sees: 0x97 },
  { path: 'mqtt.delayed_max', to: '1s', look: publish({ topic: '$delayed/2/a' }), sees: 0x90 },
  { path: 'mqtt.retained_messages_max', to: 0, look: isRetained(0), sees: false },
  { path: 'mqtt.retained_bytes_max', to: '10B', look: isRetained(0), sees: false },
  { path: 'mqtt.retained_payload_bytes_max', to: '10B', look: isRetained(0), sees: false },
  {
    path: 'mqtt.retained_report_excess',
    to: false,
    beside: { mqtt: { retained_payload_bytes_max: '10B' } },
    look: publish({ topic: 'kept/large', retain: true, payload: 'longer than ten' }),
    sees: 0x10,
  },
  { path: 'mqtt.retained_expiry', to: '1s', look: isRetained(1300), sees: false },
  { path: 'mqtt.inflight_max', to: 2, look: unacknowledged, sees: 2, isQuick: true },
  { path: 'mqtt.queue_messages_max', to: 4, look: waiting, sees: '4 from 6' },
  { path: 'mqtt.queue_bytes_max', to: '3kB', look: waiting, sees: '2 from 8' },
  { path: 'mqtt.queue_overflow', to: 'drop-newest', beside: { mqtt: { queue_messages_max: 4 } }, look: waiting, sees: '4 from 0' },
];
