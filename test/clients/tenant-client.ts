import type { TestContext } from 'node:test';
import type { IClientOptions, MqttClient } from 'mqtt';
import { VHOST_PUT } from '../../src/admin/questions/amqp-access.js';
import { vhostOfTenant } from '../../src/base/vhost-names.js';
import type { RunningNode } from '../../src/launcher/ports.js';
import { connectClient, urlOf } from './running-broker.js';

/** A tenant of a test's own, on a broker that it shares: users, rules and bans in it concern nobody else, and go with it. */
export async function openTenant(context: TestContext, broker: RunningNode, name: string): Promise<void> {
  const ask = (question: string, body: object): Promise<object> => broker.query({ verb: 'ask', question, ask: body });
  await ask('mqtt-tenant-put', { name });
  context.after(() => ask('mqtt-tenant-clear', { name }));
  await admitAnonymous(broker, name);
}

/** Opens a tenant to the anonymous clients of all listeners. */
export async function admitAnonymous(broker: Pick<RunningNode, 'query'>, tenant: string): Promise<void> {
  await broker.query({ verb: 'ask', question: VHOST_PUT.name, ask: { name: vhostOfTenant(tenant), anonymous: 'allow' } });
}

export function connectOf(context: TestContext, broker: RunningNode, tenant: string, options: IClientOptions): Promise<MqttClient> {
  const properties = { ...options.properties, userProperties: { tenant } };
  return connectClient(context, urlOf(broker), { ...options, protocolVersion: 5, properties });
}
