import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import mqtt, { type IClientOptions, type MqttClient } from 'mqtt';
import { BrokerUnderTest } from '../../bench/robust-bench/broker-under-test.js';
import { OVERVIEW } from '../../src/admin/questions/overview.js';
import { PATIENT_WITH_LAG, THREE_SHARDS } from '../clients/three-shards.js';
import type { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { type DemoRecord, type DemoTopic, dialKafka, joinGroup, leaveTransactionOpen, produce } from './demo-kafka.js';

/*
  A broker with something on every page of the dashboard, for `npm run screenshot` and for tests that visit all pages.

    MQTT    sensors and a gateway, a subscriber, a shared subscription, an offline session, and a device that a rule denies
    Kafka   three producers, a consumer group that keeps up, one that lags, and one that an open transaction blocks
    AMQP    an exchange, a policy, and a queue with a message
    Others  a sink that republishes by a rule, a secret, and a schema that is bound to a stream
*/

const SENSORS = 48;
const TICK_MS = 250;
const ORDERS: DemoTopic = { name: 'orders', partitions: 6 };
const PAYMENTS: DemoTopic = { name: 'payments', partitions: 3 };
const CLICKS: DemoTopic = { name: 'clickstream', partitions: 3 };
const KEPT: IClientOptions = { clean: false, properties: { sessionExpiryInterval: 86_400 } };
/** Other programs may keep the machine busy, which is no reason for an alarm or for refusing clients. */
const SETTINGS = [THREE_SHARDS, PATIENT_WITH_LAG, 'alarms.cpu_high=100'];

/** The password of all users and operators, such as `admin`. */
export const DEMO_PASSWORD = 'demo-password';

/** Pages of single objects that exist in the demo. */
export const DEMO_PLACES: readonly string[] = [
  '#/clients/default/gateway-hall-a',
  '#/clients/default/order-service',
  '#/clients/default/billing-1?topic=orders',
  '#/clients/default/field-tablet',
  '#/topics?prefix=plant%2F',
  '#/topics/default/plant%2Fhall-a%2Fpower',
  '#/topics/default/orders',
  '#/streams/default/orders',
  '#/streams/default/payments',
  '#/consumers/default/billing',
  '#/consumers/default/ledger',
  '#/queues/default/invoices',
  '#/exchanges/default/documents',
  '#/sinks/default/status-reports',
  '#/sql-rules/default/status',
  '#/schemas/default/order',
  '#/users/default/scada',
  '#/traces/sensor-001',
];

export class DemoTraffic {
  readonly broker: BrokerUnderTest;
  readonly #mqtt: MqttClient[] = [];
  readonly #kafka: KafkaClient[] = [];
  readonly #loops: Promise<void>[] = [];
  #isOver = false;
  #failure: unknown = null;

  /** @param settings as for `--set`. */
  static async start(...settings: readonly string[]): Promise<DemoTraffic> {
    const demo = new DemoTraffic(await BrokerUnderTest.start(...SETTINGS, 'auth.anonymous=true', ...settings));
    try {
      await demo.#fillCatalogue();
      await Promise.all([demo.#startMqtt(), demo.#startKafka()]);
      await demo.call('GET', '/rates'); // Starts the history of clients, streams and consumer groups.
      return demo;
    } catch (error) {
      await demo.stop();
      throw error;
    }
  }

  private constructor(broker: BrokerUnderTest) {
    this.broker = broker;
  }

  /** @throws what ended one of the clients early. */
  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#loops);
    for (const client of this.#mqtt) client.end(true);
    for (const client of this.#kafka) client.close();
    await this.broker.stop();
    if (this.#failure !== null) throw this.#failure;
  }

  /** Calls the HTTP API as an admin. */
  async call(method: string, path: string, body?: object): Promise<unknown> {
    const headers = { authorization: `Bearer ${this.broker.token}`, 'content-type': 'application/json' };
    const answer = await fetch(`${this.broker.httpUrl}/api/v1${path}`, { method, headers, body: body ? JSON.stringify(body) : null });
    const text = await answer.text();
    assert.ok(answer.ok, `${method} ${path}: ${text}`);
    return JSON.parse(text);
  }

  async #fillCatalogue(): Promise<void> {
    for (const topic of [ORDERS, PAYMENTS, CLICKS]) await this.call('POST', '/streams', topic);
    await this.call('POST', '/streams', { name: 'telemetry', partitions: 3, filters: ['plant/#'] });
    await this.call('PUT', '/tenants/acme', { quotas: { connections: 5, messagesPerSecond: 500, storageBytes: 2 ** 30, streams: 10 } });
    await this.call('PUT', '/amqp/vhosts/acme', { anonymous: 'allow' });
    await this.call('PUT', '/users/scada', { password: DEMO_PASSWORD, comment: 'Control room' });
    await this.call('PUT', '/users/maintenance', { password: DEMO_PASSWORD, isSuperuser: true });
    await this.call('PUT', '/acl-rules/the-rest', { permission: 'allow', filter: '#', order: 1000 });
    const principal = { kind: 'client', value: 'legacy-plc' };
    await this.call('PUT', '/acl-rules/no-commands', { permission: 'deny', principal, actions: ['publish'], filter: 'cmd/#' });
    await this.call('PUT', '/bans/address/203.0.113.7', { reason: 'Repeated failed logins', untilMs: Date.now() + 86_400_000 });
    await this.call('POST', '/operators', { name: 'admin', password: DEMO_PASSWORD, role: 'admin' });
    await this.call('POST', '/tokens', { name: 'prometheus', role: 'viewer' });
    await this.call('PUT', '/amqp/exchanges/documents', { type: 'topic' });
    await this.call('PUT', '/amqp/queues/invoices', { arguments: { 'x-queue-type': 'quorum' } });
    await this.call('PUT', '/amqp/policies/bounded', { pattern: '^invoices$', definition: { 'max-length': 100_000 } });
    await this.call('POST', '/amqp/bindings', { source: 'documents', destination: 'invoices', routingKey: 'invoice.#' });
    await this.call('POST', '/amqp/publish', { exchange: 'documents', routingKey: 'invoice.created', payload: '{"number":1042}' });
    await this.call('POST', '/rules', { name: 'status', sql: 'SELECT topic, payload\nFROM "plant/+/status"' });
    await this.call('POST', '/sinks', { name: 'status-reports', url: 'topic:reports/status', rule: 'status' });
    await this.call('PUT', '/secrets/warehouse', { value: DEMO_PASSWORD });
    await this.call('POST', '/schemas/order', { type: 'json', schema: '{ "type": "object" }' });
    await this.call('PUT', '/streams/orders/schema', { subject: 'order', action: 'count' });
    await this.call('POST', '/mqtt/traces', { name: 'sensor-001', kind: 'client', value: 'sensor-001' });
  }

  async #startMqtt(): Promise<void> {
    const subscribe = async (clientId: string, filter: string, options: IClientOptions = {}): Promise<MqttClient> => {
      const client = await this.#connect(clientId, options);
      await client.subscribeAsync(filter, { qos: 1 });
      return client;
    };
    await subscribe('scada-console', 'plant/#', { username: 'scada', password: DEMO_PASSWORD });
    for (const member of ['archiver-1', 'archiver-2']) await subscribe(member, '$share/archivers/plant/hall-b/#', KEPT);
    await (await subscribe('field-tablet', 'plant/hall-a/power', KEPT)).endAsync();
    for (const clientId of ['acme@meter-1', 'acme@meter-2', 'acme@portal']) await subscribe(clientId, 'meters/#');
    const gateway = await this.#connect('gateway-hall-a');
    await gateway.publishAsync('plant/hall-a/status', '{"state":"running"}', { qos: 1, retain: true });
    await gateway.publishAsync('$delayed/3600/plant/hall-a/shift', '{"shift":"night"}', { qos: 1 });
    const legacy = await this.#connect('legacy-plc', { protocolVersion: 4 });
    const names = Array.from({ length: SENSORS }, (_, at) => `sensor-${String(at + 1).padStart(3, '0')}`);
    const sensors = await Promise.all(names.map((name) => this.#connect(name)));
    this.#repeat(async (tick) => {
      for (let sent = 0; sent < wave(tick, 10, 130); sent += 1) gateway.publish('plant/hall-a/power', reading('kw', 310), { qos: 1 });
      for (let sent = 0; sent < wave(tick, 28, 310); sent += 1) {
        const at = Math.floor(Math.random() * SENSORS);
        sensors[at].publish(`plant/hall-${'abc'[at % 3]}/${names[at]}/temperature`, reading('celsius', 21));
      }
      if (tick % 240 < 12) legacy.publish('cmd/line-1/reset', 'now');
    });
  }

  async #startKafka(): Promise<void> {
    const { addresses } = OVERVIEW.answers.parse(await this.call('GET', '/overview'));
    const port = addresses.find(({ protocol }) => protocol === 'kafka')?.port ?? assert.fail('the broker has no Kafka listener');
    const dial = (clientId: string): KafkaClient => {
      const client = dialKafka(port, clientId);
      this.#kafka.push(client);
      return client;
    };
    const write = (clientId: string, { name, partitions }: DemoTopic, perTick: number, period: number): void => {
      const client = dial(clientId);
      this.#repeat((tick) => produce(client, name, tick % partitions, recordsOf(name, wave(tick, perTick, period))));
    };
    const read = async (group: string, topic: DemoTopic, bytesMax: number, everyTicks: number): Promise<void> => {
      const poll = await joinGroup(dial(`${group}-1`), group, topic);
      this.#repeat(async (tick) => (tick % everyTicks === 0 ? await poll(bytesMax) : undefined));
    };
    write('order-service', ORDERS, 100, 420);
    write('web-frontend', CLICKS, 22, 170);
    write('checkout', PAYMENTS, 4, 90);
    await leaveTransactionOpen(dial('payment-gateway'), 'payment-gateway-tx', PAYMENTS.name, recordsOf(PAYMENTS.name, 3));
    await Promise.all([
      read('fulfilment', ORDERS, 2 ** 20, 1),
      read('billing', ORDERS, 10_000, 8),
      read('ledger', PAYMENTS, 2 ** 20, 4),
      read('analytics', CLICKS, 2 ** 20, 2),
    ]);
  }

  async #connect(clientId: string, options: IClientOptions = {}): Promise<MqttClient> {
    const { host, port } = this.broker.target;
    const client = await mqtt.connectAsync({ host, port, clientId, protocolVersion: 5, reconnectPeriod: 0, ...options });
    this.#mqtt.push(client);
    return client;
  }

  #repeat(step: (tick: number) => Promise<void>): void {
    const loop = async (): Promise<void> => {
      for (let tick = 0; !this.#isOver; tick += 1) await Promise.all([step(tick), sleep(TICK_MS)]);
    };
    this.#loops.push(
      loop().catch((error) => {
        this.#failure = error;
      }),
    );
  }
}

/** A count that swings around `mean`, with a period in ticks. */
function wave(tick: number, mean: number, period: number): number {
  return Math.max(1, Math.round(mean * (1 + 0.25 * Math.sin((2 * Math.PI * tick) / period))));
}

function reading(unit: string, mean: number): string {
  return JSON.stringify({ [unit]: Number((mean * (0.95 + Math.random() / 10)).toFixed(1)), at: new Date().toISOString() });
}

function recordsOf(topic: string, count: number): DemoRecord[] {
  return Array.from({ length: count }, () => {
    const customer = `customer-${Math.floor(Math.random() * 900) + 100}`;
    const fields = topic === CLICKS.name ? { page: '/cart' } : { amount: Math.floor(Math.random() * 20_000) / 100, currency: 'EUR' };
    return { key: customer, value: JSON.stringify({ customer, ...fields }) };
  });
}
