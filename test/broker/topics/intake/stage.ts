import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { ConfirmChannel } from 'amqplib';
import type { ReadRecord } from '../../../../src/broker/streams/records/ports.js';
import { readRecord } from '../../../../src/broker/topics/messages/record-fields.js';
import { isTrusted } from '../../../../src/broker/topics/publish/trusted-batch.js';
import { BatchView } from '../../../../src/journal/batch/batch-view.js';
import { FETCH } from '../../../../src/protocols/kafka/messages/records.js';
import { said } from '../../../clients/run-ctl.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { closeQuietly, confirmChannel, connectTo, WITH_AMQP } from '../../../protocols/amqp/connections.js';
import { WITH_KAFKA } from '../../../protocols/amqp/crossing/clients.js';
import { KafkaClient } from '../../../protocols/kafka/kafka-client.js';
import { fetchOf } from '../../../protocols/kafka/requests.js';
import { WITH_ROCKETMQ } from '../../../protocols/rocketmq/listeners.js';
import { dialPort, RemotingClient } from '../../../protocols/rocketmq/remoting-client.js';
import { eventually } from '../../../resilience/deadline.js';

export const PASSWORD = 'password-of-these-tests';
export const WAIT_MS = 60_000;
export const good = (n: number): string => `{"n":${n}}`;
export const bad = (n: number): string => `{"n":"${n}"}`;
const text = (bytes: Uint8Array | null): string => Buffer.from(bytes ?? []).toString();

export interface SeenRecord extends ReadRecord {
  readonly text: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** Registers the subject `reading`, which takes the texts of `good` and not those of `bad`. */
export async function registerReading(node: { readonly dataPath: string }): Promise<void> {
  const file = join(node.dataPath, 'reading.json');
  writeFileSync(file, JSON.stringify({ type: 'object', properties: { n: { type: 'integer' } }, required: ['n'] }));
  await said(node, 'schema', 'register', 'reading', file);
}

/** Reads a stream as a sink does, partition after partition. */
export async function recordsOf(kafka: KafkaClient, stream: string, partitions = 1): Promise<SeenRecord[]> {
  const records: SeenRecord[] = [];
  const view = new BatchView();
  for (let partition = 0, next = 0; partition < partitions;) {
    const [fetched] = (await kafka.ask(FETCH, 11, fetchOf(stream, partition, next))).responses[0].partitions;
    assert.equal(fetched.errorCode, 0);
    const bytes = Buffer.from(fetched.records ?? []);
    for (let at = 0; at < bytes.length; at += view.byteLength) {
      view.reset(bytes, at, at + 12 + bytes.readInt32BE(at + 8));
      assert.ok(view.isIntact);
      while (!view.isControl && view.next()) {
        const record = readRecord(view, partition, isTrusted(view.stored), text);
        const headers = Object.fromEntries(record.userHeaders.map(([name, value]) => [name, text(value)]));
        records.push({ ...record, text: text(record.value), headers });
      }
      next = view.lastOffset + 1;
    }
    if (next >= fetched.highWatermark) [partition, next] = [partition + 1, 0];
  }
  return records;
}

const SETTINGS = [...WITH_KAFKA, ...WITH_AMQP, ...WITH_ROCKETMQ, 'http.enabled=true', 'http.port=0', 'node.id=intake'];
let shared: BrokerProcess | null = null;

export async function stopBroker(): Promise<void> {
  await shared?.dispose();
  shared = null;
}

/** The tests of a file share one broker with all protocols. Each uses streams of its own. */
export class Stage {
  readonly broker: BrokerProcess;
  readonly kafka: KafkaClient;
  readonly url: string;
  readonly #context: TestContext;

  static async open(context: TestContext): Promise<Stage> {
    if (shared === null) {
      shared = new BrokerProcess({ settings: [...SETTINGS, 'auth.anonymous=true'] });
      await shared.start();
    }
    const kafka = await KafkaClient.connect(shared.portOf('kafka.tcp'));
    context.after(() => kafka.close());
    return new Stage(context, shared, kafka);
  }

  constructor(context: TestContext, broker: BrokerProcess, kafka: KafkaClient) {
    this.#context = context;
    this.broker = broker;
    this.kafka = kafka;
    this.url = broker.url;
  }

  async channel(): Promise<ConfirmChannel> {
    const connection = await connectTo(this.broker.portOf('amqp.tcp'));
    this.#context.after(() => closeQuietly(connection));
    return await confirmChannel(connection);
  }

  remoting(): RemotingClient {
    const client = new RemotingClient(dialPort(this.broker.portOf('rocketmq.broker')));
    this.#context.after(() => client.close());
    return client;
  }

  ctl(...words: string[]): Promise<string> {
    return said(this.broker, ...words);
  }

  async addUser(name: string, tenant: string): Promise<void> {
    const file = join(this.broker.dataPath, 'password');
    writeFileSync(file, PASSWORD);
    await this.ctl('user', 'add', name, '--tenant', tenant, '--password-file', file);
  }

  /** Creates a stream with one partition for the topics below its name. */
  async create(name: string, ...flags: string[]): Promise<void> {
    await this.ctl('stream', 'create', name, '--partitions', '1', '--filters', `${name}/#`, ...flags);
  }

  async createBound(name: string, action: string, ...flags: string[]): Promise<void> {
    await registerReading(this.broker);
    await this.create(name, ...flags);
    await this.ctl('schema', 'bind', name, 'reading', '--action', action);
  }

  /** @param least the number of records to wait for. */
  async records(stream: string, least = 0, partitions = 1): Promise<SeenRecord[]> {
    let records: SeenRecord[] = [];
    const hasAll = async (): Promise<boolean> => {
      records = await recordsOf(this.kafka, stream, partitions);
      return records.length >= least;
    };
    await eventually(`${stream} has ${least} records`, hasAll, WAIT_MS);
    return records;
  }

  async texts(stream: string, least = 0): Promise<string[]> {
    return (await this.records(stream, least)).map((record) => record.text);
  }

  /** The sum of the samples whose lines match. */
  async metric(pattern: RegExp): Promise<number> {
    const page = await (await fetch(`http://127.0.0.1:${this.broker.portOf('http')}/metrics`)).text();
    const lines = page.split('\n').filter((line) => !line.startsWith('#') && pattern.test(line));
    return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }
}
