import { setTimeout as delay } from 'node:timers/promises';
import mqtt, { type MqttClient } from 'mqtt';

/* A thousand devices behind ten MQTT.js connections. They publish JSON of about 100 bytes with QoS 1. */

export const FILTER = 'fleet/#';
const DEVICES = 1000;
const CONNECTIONS = 10;
const IN_FLIGHT_MAX = 2000;

/** Publishes as fast as the broker acknowledges. */
export function publishBacklog(url: string, count: number): Promise<void> {
  return withClients(url, async (clients) => {
    for (let first = 0; first < count; first += IN_FLIGHT_MAX)
      await Promise.all(Array.from({ length: Math.min(IN_FLIGHT_MAX, count - first) }, (_, at) => publish(clients, first + at)));
  });
}

/** Publishes on a fixed schedule, without waiting for acknowledgements. @returns the time at which the first reading was due. */
export function publishPaced(url: string, count: number, perSecond: number): Promise<number> {
  return withClients(url, async (clients) => {
    const beganMs = performance.now();
    const acknowledged: Promise<unknown>[] = [];
    while (acknowledged.length < count) {
      const due = Math.min(count, ((performance.now() - beganMs) * perSecond) / 1000);
      while (acknowledged.length < due) acknowledged.push(publish(clients, acknowledged.length));
      await delay(5);
    }
    await Promise.all(acknowledged);
    return beganMs;
  });
}

function publish(clients: readonly MqttClient[], seq: number): Promise<unknown> {
  const device = `device-${seq % DEVICES}`;
  const reading = { time: new Date().toISOString(), device, seq, temperature: (150 + (seq % 97)) / 10, humidity: 30 + (seq % 41) };
  return clients[seq % CONNECTIONS].publishAsync(`fleet/${device}`, JSON.stringify(reading), { qos: 1 });
}

async function withClients<T>(url: string, work: (clients: readonly MqttClient[]) => Promise<T>): Promise<T> {
  const clients = await Promise.all(Array.from({ length: CONNECTIONS }, () => mqtt.connectAsync(url, { reconnectPeriod: 0 })));
  try {
    return await work(clients);
  } finally {
    await Promise.all(clients.map((client) => client.endAsync(true)));
  }
}
