/*
  The entries of the broker: every way by which a message or a change of a tenant's data comes in. Each says which checks it takes, and
  gives the reason for each one that it skips. The gate (broker/topics/gate) reads this list, and test/auth/entries.slow.test.ts tries each of its
  cells on a running broker. A listener that no entry names fails that test.
*/

export const CHECKS = ['rights', 'bans', 'rates', 'storage'] as const;

export type Check = (typeof CHECKS)[number];

/** Why the gate refuses a request. */
export type GateRefusal = { readonly check: 'bans' } | { readonly check: 'rates'; readonly waitMs: number };

export interface Entry {
  /** The listeners that lead to it, by their sections in the settings. Empty if the broker fetches or moves the messages itself. */
  readonly listeners: readonly string[];
  /** The checks that do not apply, each with its reason. */
  readonly skips?: Readonly<Partial<Record<Check, string>>>;
}

export type EntryName =
  | 'mqtt'
  | 'mqtt-delayed'
  | 'mqtt-to-queue'
  | 'kafka'
  | 'amqp'
  | 'amqp-1.0'
  | 'amqp-delayed'
  | 'amqp-dead-letter'
  | 'rocketmq'
  | 'rocketmq-grpc'
  | 'rocketmq-delayed'
  | 'rocketmq-transaction'
  | 'rocketmq-retry'
  | 'rocketmq-dead-letter'
  | 'management'
  | 'http-source'
  | 'polling-source'
  | 'registry'
  | 'operator';

const MQTT = ['mqtt.tcp', 'mqtt.tls', 'mqtt.ws', 'mqtt.wss'];
const AMQP = ['amqp.tcp', 'amqp.tls'];
const REMOTING = ['rocketmq.name_server', 'rocketmq.broker'];

export const ENTRIES: Readonly<Record<EntryName, Entry>> = {
  mqtt: { listeners: MQTT },
  'mqtt-delayed': { listeners: MQTT },
  'mqtt-to-queue': { listeners: MQTT },
  kafka: { listeners: ['kafka.tcp', 'kafka.tls'] },
  amqp: { listeners: AMQP },
  'amqp-1.0': { listeners: AMQP },
  'amqp-delayed': { listeners: AMQP },
  'amqp-dead-letter': {
    listeners: [],
    skips: {
      bans: 'The broker moves the message, and no client is involved.',
      rates: 'The message was counted when it was published.',
    },
  },
  rocketmq: { listeners: REMOTING },
  'rocketmq-grpc': { listeners: ['rocketmq.grpc'] },
  'rocketmq-delayed': { listeners: REMOTING },
  'rocketmq-transaction': { listeners: REMOTING },
  'rocketmq-retry': { listeners: REMOTING },
  'rocketmq-dead-letter': { listeners: REMOTING },
  management: { listeners: ['amqp.management'] },
  'http-source': { listeners: ['http'] },
  'polling-source': {
    listeners: [],
    skips: {
      rights: 'An admin of the tenant has chosen the destination.',
      bans: 'The broker opens the connection itself.',
    },
  },
  registry: {
    listeners: ['http'],
    skips: {
      rates: 'It takes no messages.',
      storage: 'Schemas are in the catalogue, which limits their number for each tenant.',
    },
  },
  operator: {
    listeners: ['http', 'grpc'],
    skips: { bans: 'A ban must not lock out the operator who can lift it.' },
  },
};

export function takesCheck(entry: EntryName, check: Check): boolean {
  return ENTRIES[entry].skips?.[check] === undefined;
}
