import { setTimeout as sleep } from 'node:timers/promises';
import mqtt from 'mqtt';

const DEVICES_PER_SECOND = 25;
/** Loops that fall behind on a busy machine catch up later. */
const LOOPS = 12;
const EXPIRY_SECONDS = 60;
/** A device clears the retained message of the device that came this many before it. */
export const RETAINED_ALIVE = 1000;
const PAYLOAD = 'x'.repeat(200);

/** Connects devices whose client identifiers and topics are never used again, until the signal aborts. Any error rejects. */
export async function churnDevices(url: string, signal: AbortSignal, onDevice: () => void): Promise<void> {
  const startedMs = performance.now();
  let next = 0;
  const loop = async (): Promise<void> => {
    while (!signal.aborted) {
      const number = next++;
      await sleep(Math.max(0, startedMs + (1000 * number) / DEVICES_PER_SECOND - performance.now()));
      await visit(url, number);
      onDevice();
    }
  };
  await Promise.all(Array.from({ length: LOOPS }, loop));
}

async function visit(url: string, number: number): Promise<void> {
  const client = await mqtt.connectAsync(url, {
    protocolVersion: 5,
    clientId: `device-${number}`,
    reconnectPeriod: 0,
    properties: { sessionExpiryInterval: number % 2 === 0 ? EXPIRY_SECONDS : 0 },
    will: { topic: `devices/${number}/gone`, payload: Buffer.from(PAYLOAD), qos: 1 },
  });
  await client.subscribeAsync(
    [`devices/${number}/commands/#`, `$share/group-${number}/jobs/${number}`].slice(0, number % 10 === 0 ? 2 : 1),
    {
      qos: 1,
    },
  );
  const expiring = { qos: 1, retain: true, properties: { messageExpiryInterval: EXPIRY_SECONDS } } as const;
  await Promise.all([
    client.publishAsync(`devices/${number}/readings`, PAYLOAD, { qos: number % 3 === 0 ? 2 : 1 }),
    client.publishAsync(`devices/${number}/state`, PAYLOAD, { qos: 1, retain: true }),
    client.publishAsync(`devices/${number - RETAINED_ALIVE}/state`, '', { qos: 1, retain: true }),
    client.publishAsync(`devices/${number}/position`, PAYLOAD, expiring),
    // That device has left, so this message waits until its session expires.
    client.publishAsync(`devices/${number - 100}/commands/update`, PAYLOAD, { qos: 1 }),
  ]);
  // Every fifth device drops its connection, which publishes its will.
  await client.endAsync(number % 5 === 0);
}
