import mqtt, { type IClientOptions, type MqttClient } from 'mqtt';
import type { Machine } from './machine.js';
import { report } from './waiting.js';

export const MQTTS = { protocol: 'mqtts', port: 8883 } as const;
export const WSS = { protocol: 'wss', port: 8084, path: '/mqtt' } as const;
/** Options for a session that lasts a day. */
export const PERSISTENT_5 = { protocolVersion: 5, clean: false, properties: { sessionExpiryInterval: 86_400 } } as const;

/** Starts an MQTT.js client that tries the machines in turn, beginning with the one at `first`, whenever it has no connection. */
export function dial(machines: readonly Machine[], first: number, options: IClientOptions & { readonly port: number }): MqttClient {
  const servers = machines.map((_, at) => ({ host: machines[(first + at) % machines.length].address, port: options.port }));
  const client = mqtt.connect({ ...options, servers, reconnectOnConnackError: true });
  // A connection is refused or lost during a fault. The deadlines of the checks notice a client that does not come back.
  client.on('error', () => {});
  return client;
}

/** MQTT.js gives a SUBSCRIBE up when it loses its connection, so a program must repeat it. A refusal is an error. */
export async function subscribe(client: MqttClient, filter: string): Promise<void> {
  try {
    await client.subscribeAsync(filter, { qos: 1 });
  } catch (error) {
    if ((error as Error).message !== 'Connection closed') throw error;
    report(`${client.options.clientId} lost its connection while it subscribed`);
    await new Promise((resolve) => client.once('connect', resolve));
    await subscribe(client, filter);
  }
}

export function idOf(payload: Buffer): string {
  return JSON.parse(payload.toString()).id;
}
