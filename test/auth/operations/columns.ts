import { TENANTS } from '../../../src/admin/questions/mqtt-rules.js';
import { ACCESS_ACTION_WORDS, ACCESS_ACTIONS, type AccessAction } from '../../../src/base/access-actions.js';
import { NO_QUOTAS } from '../../../src/metadata/catalogue/resources.js';
import { ALTER_CLIENT_QUOTAS } from '../../../src/protocols/kafka/messages/quotas.js';
import { FETCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { batchOf, fetchOf, produceOf } from '../../protocols/kafka/requests.js';
import { eventually } from '../../resilience/deadline.js';
import type { Quota, Right } from './operation.js';
import { type Scene, subscribe } from './scene.js';

/** A user with some rights, in a tenant that has rules of every kind. */
export interface RightsColumn {
  readonly name: string;
  readonly allowed: readonly Right[];
  /** Denied by a rule that comes first. */
  readonly denied?: AccessAction;
}

export const RIGHTS_COLUMNS: readonly RightsColumn[] = [
  { name: 'a superuser', allowed: ['superuser'] },
  { name: 'every right', allowed: ACCESS_ACTION_WORDS },
  { name: 'no right', allowed: [] },
  { name: 'only the MQTT rule "allow #"', allowed: ['publish', 'subscribe'] },
  ...ACCESS_ACTION_WORDS.map((action) => ({ name: `only ${action}`, allowed: [action] })),
  ...ACCESS_ACTION_WORDS.map((action) => ({ name: `${action} denied`, allowed: ACCESS_ACTION_WORDS, denied: action })),
];

/** Each of the listed rights includes the right to describe. */
const INCLUDED_IN: Partial<Record<Right, readonly Right[]>> = {
  'describe-stream': ['read-stream', 'write-stream', 'alter-stream', 'configure-stream', 'delete-stream'],
  'describe-group': ['use-group', 'delete-group'],
  'describe-transaction': ['use-transaction'],
};

export function holds({ allowed, denied }: RightsColumn, right: Right): boolean {
  return right !== denied && ['superuser' as const, right, ...(INCLUDED_IN[right] ?? [])].some((each) => allowed.includes(each));
}

const REPLY_TOPIC = 'DefaultCluster_REPLY_TOPIC';
const FILTERS = { topic: '#', stream: 't.*', group: '*', transaction: '*', queue: '*', exchange: '*' } as const;

export async function writeRules(scene: Scene, { allowed, denied }: RightsColumn): Promise<void> {
  const write = (name: string, user: string, permission: 'allow' | 'deny', actions: readonly AccessAction[]): Promise<void>[] =>
    [...Object.entries(FILTERS), ['stream', REPLY_TOPIC]].flatMap(([thing, filter], at) => {
      const ofThing = actions.filter((action) => ACCESS_ACTIONS[action] === thing);
      const fields = {
        permission,
        actions: ofThing,
        principal: { kind: 'user', value: user },
        order: permission === 'deny' ? 0 : 1,
      } as const;
      return ofThing.length === 0 ? [] : [scene.operator.write(`${name}-${at}`, filter, fields, scene.tenant)];
    });
  await Promise.all([
    ...write('others', 'other', 'allow', ACCESS_ACTION_WORDS),
    ...write(
      'allowed',
      'user',
      'allow',
      ACCESS_ACTION_WORDS.filter((action) => allowed.includes(action)),
    ),
    ...write('denied', 'user', 'deny', denied === undefined ? [] : [denied]),
  ]);
  await scene.settle();
}

/** Sets a quota and uses it up, for longer than a test takes. */
type Exhaust = (scene: Scene) => Promise<void>;

/** Enough connections or topics that each of three shards has one. */
const SPREAD = 24;
const MANY_RECORDS = Array.from({ length: 2000 }, () => 'x');

async function limitTenant(scene: Scene, quota: Quota): Promise<void> {
  await scene.operator.ask(TENANTS.put, { name: scene.tenant, quotas: { ...NO_QUOTAS, [quota]: 1 } });
  await scene.settle();
}

async function limitUser(scene: Scene, key: Quota): Promise<void> {
  const entries = [{ entity: [{ entityType: 'user', entityName: 'user' }], ops: [{ key, value: 1, remove: false }] }];
  await (await scene.admin()).ask(ALTER_CLIENT_QUOTAS, 1, { entries, validateOnly: false });
  await scene.settle();
}

/** Kafka batches are taken whole, so one of them puts a rate into debt. */
async function overdraw(scene: Scene, who: 'user' | 'root'): Promise<void> {
  await (await scene.kafka(who)).ask(PRODUCE, 9, produceOf('mqtt', 0, batchOf(...MANY_RECORDS)));
}

export const QUOTA_COLUMNS: Readonly<Record<Quota, Exhaust>> = {
  connections: (scene) => limitTenant(scene, 'connections'),
  sessions: (scene) => limitTenant(scene, 'sessions'),
  streams: (scene) => limitTenant(scene, 'streams'),
  async subscriptions(scene) {
    await subscribe(scene, await scene.mqtt('root'), 'taken');
    await limitTenant(scene, 'subscriptions');
  },
  async retained(scene) {
    await Promise.all(Array.from({ length: SPREAD }, () => scene.publish(scene.newName('kept/'), true)));
    await limitTenant(scene, 'retained');
  },
  async storageBytes(scene) {
    const probes = await Promise.all(Array.from({ length: SPREAD }, () => scene.mqtt('root')));
    await limitTenant(scene, 'storageBytes');
    for (const probe of probes)
      await eventually('the shard has measured', async () => (await probe.publish({ topic: 'probe' }, scene.newPacketId())) === 0x97);
  },
  async messagesPerSecond(scene) {
    await limitTenant(scene, 'messagesPerSecond');
    await overdraw(scene, 'root');
  },
  async bytesPerSecond(scene) {
    await limitTenant(scene, 'bytesPerSecond');
    await overdraw(scene, 'root');
  },
  async producer_byte_rate(scene) {
    await limitUser(scene, 'producer_byte_rate');
    await overdraw(scene, 'user');
  },
  async consumer_byte_rate(scene) {
    await overdraw(scene, 'root');
    await limitUser(scene, 'consumer_byte_rate');
    await (await scene.kafka('user')).ask(FETCH, 11, fetchOf('mqtt', 0, 0));
  },
};
