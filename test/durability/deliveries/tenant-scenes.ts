import { MqttLink } from '../../simulation/broker/clients/mqtt-link.js';
import { Account, type Entry, NEVER, payloadOf } from './book.js';
import { connectPacket, MqttReader, mqttPublisher } from './mqtt-clients.js';
import { HOUR_SECONDS } from './offline-scenes.js';
import type { AccessRule } from './operator.js';
import { BACK_OFF_MS, type Part } from './round.js';

/* Scenes about access rules, wills and the end of a tenant. Each has a tenant of its own, so its rules concern no other scene. */

/** A session falls asleep only if its will is due later than one slot of its home's deadlines. */
const WILL_DELAY_SECONDS = 10;
const PUBLISHER_DENIED = 'mqtt publisher-denied';
const ANY = { kind: 'any', value: '' } as const;

function ruleOf(tenant: string, order: number, permission: 'allow' | 'deny', action: 'publish' | 'subscribe', filter: string): AccessRule {
  return { tenant, name: `rule-${order}`, order, permission, principal: ANY, actions: [action], filter };
}

/** Connects a device with a will, which is owed from its CONNACK on. @returns the link, which the caller closes without DISCONNECT. */
async function connectWithWill(part: Part, entry: Entry, topic: string, delaySeconds: number): Promise<MqttLink> {
  const { name: tenant, stage, actor } = part;
  const onPacket: ConstructorParameters<typeof MqttLink>[1]['onPacket'] = (packet) => {
    if (packet.cmd === 'connack' && packet.reasonCode === 0) entry.acknowledgedMs = actor.nowMs;
  };
  const link = new MqttLink(stage, { client: actor, version: 5, latencyMs: 0.5, onPacket, onClose: () => {} });
  const will = { topic, payload: payloadOf(entry), qos: 1, retain: false, properties: { willDelayInterval: delaySeconds } } as const;
  link.send({ ...connectPacket(entry.id, true, tenant, { sessionExpiryInterval: WILL_DELAY_SECONDS + 1 }), will });
  await part.until(() => entry.acknowledgedMs !== NEVER);
  return link;
}

/** The rules allow wills only by the address of their clients, which the broker must still know after a sleep or a crash. */
export async function delayedWills(part: Part): Promise<void> {
  const { name: tenant, actor, operator, round } = part;
  const account = part.open('monitor of delayed wills');
  await operator.createTenant(tenant);
  await operator.putRule(ruleOf(tenant, 1, 'allow', 'subscribe', '#'));
  await operator.putRule({ ...ruleOf(tenant, 2, 'allow', 'publish', 'status/#'), principal: { kind: 'address', value: '127.0.0.0/8' } });
  const monitor = new MqttReader(part, account, { tenant, clientId: 'monitor', filter: '#', expirySeconds: HOUR_SECONDS, workMs: 0 });
  const { send, close } = mqttPublisher(part, { tenant, clientId: 'publisher', topicOf: () => 'status/publisher' });
  await monitor.connect();
  const [delayed, prompt, denied] = [0, 1, 2].map(() => account.add(actor.nowMs));
  const links = [
    await connectWithWill(part, delayed, 'status/delayed', WILL_DELAY_SECONDS),
    await connectWithWill(part, prompt, 'status/prompt', 0),
    await connectWithWill(part, denied, 'secret', part.pick([0, 1])),
  ];
  account.forbid([denied], 'no rule allows its topic');
  // A denied will is not stored, so a crash ends it with its connection.
  account.excuseOf = (entry) => (entry !== denied ? [] : round.hasCrashed ? 'uncounted' : [PUBLISHER_DENIED]);
  if (part.pick([true, false])) monitor.leave();
  await part.ready();
  await actor.sleep(part.pick([0, 300]));
  for (const link of links) link.close();
  await part.calm();
  await monitor.connect();
  await actor.sleep(1000 * WILL_DELAY_SECONDS);
  await part.drain(account, send);
  monitor.end();
  close();
}

/** While a session sleeps, new rules deny it one of its topics, and deny its publisher another one. */
export async function changedRules(part: Part): Promise<void> {
  const { name: tenant, operator, limits } = part;
  const account = part.open('sleeping session under changed rules');
  const topics = ['plant/1/open', 'plant/1/unreadable', 'plant/1/unwritable'];
  await operator.createTenant(tenant);
  await operator.putRule({ ...ruleOf(tenant, 9, 'allow', 'publish', '#'), actions: ['publish', 'subscribe'] });
  const reader = new MqttReader(part, account, { tenant, clientId: 'reader', filter: 'plant/1/#', expirySeconds: HOUR_SECONDS, workMs: 0 });
  let topic = topics[0];
  const { send, close } = mqttPublisher(part, { tenant, clientId: 'publisher', topicOf: () => topic });
  const publishTo = async (to: string): Promise<Entry[]> => {
    const from = account.entries.length;
    topic = to;
    await part.publish(account, send, Math.floor(limits.queueMax / 5), 1, BACK_OFF_MS);
    topic = topics[0];
    return account.entries.slice(from);
  };
  await reader.connect();
  reader.leave();
  await part.ready();
  await publishTo(topics[0]);
  const unreadable = await publishTo(topics[1]);
  await operator.putRule(ruleOf(tenant, 1, 'deny', 'subscribe', topics[1]));
  await operator.putRule(ruleOf(tenant, 2, 'deny', 'publish', topics[2]));
  account.forbid(unreadable, 'a rule denies its topic to the receiver');
  account.forbid(await publishTo(topics[2]), 'a rule denies its topic to the publisher');
  account.excuseOf = (entry) => (unreadable.includes(entry) ? ['mqtt receiver-denied'] : []);
  await publishTo(topics[0]);
  await part.calm();
  await reader.connect();
  await part.drain(account, send);
  reader.end();
  close();
}

/** A tenant is deleted while its gateway publishes. A new tenant of that name gets none of its sessions, wills, retained or delayed messages. */
export async function tenantMadeAgain(part: Part): Promise<void> {
  const { name: tenant, actor, operator } = part;
  const account = part.open('client of a tenant with the name of a deleted one');
  const old = part.open('messages of a deleted tenant', `${tenant}-old`);
  old.excuseOf = () => 'uncounted';
  const reading = { tenant, clientId: 'viewer', filter: 'plant/#', expirySeconds: HOUR_SECONDS, workMs: 0 };
  const [former, viewer] = [new Account('former', 'former'), account].map((one) => new MqttReader(part, one, reading));
  const topicOf = (index: number): string => `${index % 5 === 0 ? '$delayed/2/' : ''}plant/${index % 50}`;
  const gateway = mqttPublisher(part, { tenant, clientId: 'gateway', topicOf, retains: (index) => index % 5 !== 0 });
  await operator.createTenant(tenant);
  await former.connect();
  former.leave();
  const device = await connectWithWill(part, old.add(actor.nowMs), 'plant/will', 1);
  await part.ready();
  let isDeleted = false;
  const publish = async (): Promise<void> => {
    while (!isDeleted && old.entries.length < 400) await part.publish(old, gateway.send, 20, 20, 0);
  };
  const remove = async (): Promise<void> => {
    await actor.sleep(part.pick([10, 30, 60]));
    device.close();
    await operator.deleteTenant(tenant);
    isDeleted = true;
  };
  await Promise.all([publish(), remove()]);
  gateway.close();
  await actor.sleep(part.pick([BACK_OFF_MS, 1000]));
  await operator.createTenant(tenant);
  account.forbid(old.entries, 'it belongs to the deleted tenant');
  const { send, close } = mqttPublisher(part, { tenant, clientId: 'gateway', topicOf: () => 'plant/new' });
  await part.calm();
  await viewer.connect();
  if (viewer.foundSession) part.report('unwanted session', 'a client of the new tenant resumes a session of the deleted one');
  await actor.sleep(2000);
  await part.drain(account, send);
  viewer.end();
  close();
}
