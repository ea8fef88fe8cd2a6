import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { IPublishPacket } from 'mqtt-packet';
import { RawClient } from '../clients/raw-client.js';

/* Leaves deliveries of every origin unacknowledged, and checks that they are resumed after a restart (MQTT 5 §4.4). */

export const IN_MEMORY = 'streams=[{"name":"quick","filters":["memory/#"],"storage":"memory","flush":"none","partitions":1}]';

type Message = Partial<IPublishPacket> & { readonly topic: string };

export function resume(context: TestContext, url: string, clientId: string, receiveMaximum = 1000): Promise<RawClient> {
  return RawClient.connect(context, url, { clientId, clean: false, properties: { sessionExpiryInterval: 600, receiveMaximum } });
}

/** Publishes with QoS 2, unless a message says otherwise. */
export async function publish(context: TestContext, url: string, ...messages: readonly Message[]): Promise<void> {
  const client = await RawClient.connect(context, url);
  const codes = await Promise.all(messages.map((message, at) => client.publish({ qos: 2, payload: message.topic, ...message }, at + 1)));
  assert.ok(Math.max(...codes) < 0x80, `reason codes ${codes}`);
}

/** Completes every delivery that the client has received and will receive. */
export function acknowledgeAll(client: RawClient): void {
  client.onPacket = (packet) => {
    const { messageId = 0 } = packet;
    if (packet.cmd === 'publish') client.say({ cmd: packet.qos === 1 ? 'puback' : 'pubrec', messageId });
    else if (packet.cmd === 'pubrel') client.say({ cmd: 'pubcomp', messageId });
  };
  client.packets.forEach(client.onPacket);
}

export function releasedIds({ packets }: RawClient): (number | undefined)[] {
  return packets.filter(({ cmd }) => cmd === 'pubrel').map(({ messageId }) => messageId);
}

function contentOf({ messageId, topic, qos, retain, payload, properties }: IPublishPacket): unknown[] {
  return [messageId, topic, qos, retain, payload.toString(), properties?.subscriptionIdentifier, properties?.userProperties];
}

export interface Scenario {
  /** The client identifier, and the first level of its topics. */
  readonly name: string;
  /** The QoS of the subscriptions. */
  readonly qos: 1 | 2;
  readonly goesOffline: boolean;
}

/** @returns the check, which reconnects at a URL. It acknowledges nothing, so it can be repeated after a further restart. */
export async function leaveInFlight(context: TestContext, url: string, scenario: Scenario): Promise<(url: string) => Promise<void>> {
  const client = await receiveAllOrigins(context, url, scenario);
  const [first, ...unacknowledged] = client.publishes;
  client.say({ cmd: scenario.qos === 1 ? 'puback' : 'pubrec', messageId: first.messageId ?? 0 });
  client.say({ cmd: 'pingreq' });
  await client.hear(scenario.qos === 1 ? 'pingresp' : 'pubrel');
  if (scenario.goesOffline) {
    client.say({ cmd: 'disconnect' });
    await client.closed();
  }
  return async (nextUrl) => {
    const back = await resume(context, nextUrl, scenario.name);
    const topic = `${scenario.name}/live/new/${unacknowledged.length}`;
    await publish(context, nextUrl, { topic });
    await back.until(() => back.publishes.some((packet) => packet.topic === topic), 'the new message');
    assert.deepEqual(back.publishes.slice(0, -1).map(contentOf), unacknowledged.map(contentOf));
    assert.deepEqual(
      back.publishes.map(({ dup }) => dup),
      [...unacknowledged.map(() => true), false],
    );
    assert.deepEqual(releasedIds(back), releasedIds(client));
    unacknowledged.push(...back.publishes.slice(-1));
  };
}

/**
 * Has two messages sent to three overlapping subscriptions, and finishes a different copy of each.
 * @returns the check, which reconnects at a URL. The last one acknowledges everything, and checks that nothing comes again.
 */
export async function leaveCopiesInFlight(
  context: TestContext,
  url: string,
  name: string,
): Promise<(url: string, isLast: boolean) => Promise<void>> {
  const client = await resume(context, url, name);
  for (const [at, [level, qos]] of (
    [
      ['+', 1],
      ['#', 2],
      ['a', 2],
    ] as const
  ).entries()) {
    const subscriptions = [{ topic: `${name}/${level}`, qos }];
    client.say({ cmd: 'subscribe', messageId: at + 1, subscriptions, properties: { subscriptionIdentifier: at + 1 } });
  }
  await client.until(() => client.count('suback') === 3, 'all subscriptions');
  for (const payload of ['first', 'second']) await publish(context, url, { topic: `${name}/a`, payload });
  await client.until(() => client.count('publish') === 6, 'all copies');
  const ids = client.publishes.map(({ messageId = 0 }) => messageId);
  client.say({ cmd: 'pubrec', messageId: ids[1] });
  await client.hear('pubrel');
  // The PUBREL for the last copy shows that the row has all three acknowledgements.
  client.say({ cmd: 'pubcomp', messageId: ids[1] });
  client.say({ cmd: 'puback', messageId: ids[3] });
  client.say({ cmd: 'pubrec', messageId: ids[5] });
  await client.until(() => client.count('pubrel') === 2, 'the second PUBREL');
  const unfinished = [0, 2, 4].map((at) => contentOf(client.publishes[at]));
  const reconnect = async (nextUrl: string, expected: unknown[][]): Promise<RawClient> => {
    const back = await resume(context, nextUrl, name);
    await publish(context, nextUrl, { topic: `${name}/a/end`, qos: 1 });
    await back.until(() => back.publishes.some(({ topic }) => topic === `${name}/a/end`), 'the new message');
    assert.deepEqual(back.publishes.slice(0, -1).map(contentOf), expected);
    back.say({ cmd: 'puback', messageId: back.publishes.at(-1)?.messageId ?? 0 });
    return back;
  };
  const leave = async (back: RawClient): Promise<void> => {
    back.say({ cmd: 'disconnect' });
    await back.closed();
  };
  return async (nextUrl, isLast) => {
    const back = await reconnect(nextUrl, unfinished);
    assert.deepEqual(releasedIds(back), [ids[5]]);
    if (isLast) {
      acknowledgeAll(back);
      await back.until(() => back.count('pubrel') === 3, 'all PUBRELs');
    }
    await leave(back);
    if (isLast) assert.deepEqual(releasedIds(await reconnect(nextUrl, [])), []);
  };
}

async function receiveAllOrigins(context: TestContext, url: string, { name, qos }: Scenario): Promise<RawClient> {
  const earlier = await resume(context, url, name);
  await earlier.subscribe(`${name}/live/#`, qos);
  earlier.say({ cmd: 'disconnect' });
  await earlier.closed();
  const stored: Message[] = [
    ...[1, 2, 3, 4].map((number) => ({ topic: `${name}/live/queued/${number}` })),
    { topic: `${name}/retained/plain`, retain: true },
    { topic: `${name}/retained/properties`, retain: true, properties: { messageExpiryInterval: 600, userProperties: { a: 'b' } } },
    { topic: `${name}/retained/large`, retain: true, payload: 'image'.repeat(60_000) },
  ];
  await publish(context, url, ...stored);
  const client = await resume(context, url, name);
  const filters = [`${name}/retained/#`, `memory/${name}`, `$share/all/${name}/shared`, `$replay/earliest/${name}/live/queued/1`];
  const subscriptions = filters.map((topic) => ({ topic, qos }));
  client.say({ cmd: 'subscribe', messageId: 1, subscriptions, properties: { subscriptionIdentifier: 7 } });
  await client.hear('suback');
  const live: Message[] = [{ topic: `${name}/live/now` }, { topic: `memory/${name}` }, { topic: `$delayed/1/${name}/live/delayed` }];
  // A QoS 1 message of a shared subscription returns to its queue when the connection ends.
  if (qos === 2) live.push({ topic: `${name}/shared` });
  await publish(context, url, ...live);
  const will = { topic: `${name}/live/will`, payload: Buffer.from('gone'), qos, retain: false };
  (await RawClient.connect(context, url, { will })).socket.destroy();
  await client.until(() => client.count('publish') === stored.length + live.length + 2, 'all messages, the replay and the will');
  return client;
}
