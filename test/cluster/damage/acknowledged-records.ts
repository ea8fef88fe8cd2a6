import assert from 'node:assert/strict';
import { BatchView } from '../../../src/journal/batch/batch-view.js';
import { AT, LENGTH_EXCLUDES, readI32 } from '../../../src/journal/batch/layout.js';
import { FETCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import type { ClusterNode } from '../../harness/cluster-node.js';
import { batchOfValue, createTopic, produceToAll } from '../../protocols/kafka/batches.js';
import { KafkaClient } from '../../protocols/kafka/kafka-client.js';
import { fetchOf, metadataOf } from '../../protocols/kafka/requests.js';
import { eventually, pass } from '../../resilience/deadline.js';

const TOPIC = 'topic-0';
const DEADLINE_MS = 120_000;
/** Some attempts copy many files. */
const RETRY_MS = 500;

/** Repeats an attempt until it does not throw. At the deadline it fails with the last error. */
export async function retry(what: string, attempt: () => Promise<void>): Promise<void> {
  let last: unknown;
  const succeeds = async (): Promise<boolean> => {
    try {
      await attempt();
      return true;
    } catch (error) {
      last = error;
      await pass(RETRY_MS);
      return false;
    }
  };
  await eventually(what, succeeds, DEADLINE_MS).catch(() => assert.fail(`not in time: ${what}: ${last}`));
}

/** Writes topics and records over Kafka, and remembers what was acknowledged. Each lane has one partition of the first topic. */
export class AcknowledgedRecords {
  /** The names of the records of each partition, by offset. */
  readonly #partitions: Map<number, string>[];
  readonly #topics: string[] = [];
  #sent = 0;

  constructor(lanes: number) {
    this.#partitions = Array.from({ length: lanes }, () => new Map());
  }

  /** Changes the catalogue. */
  async addTopic(node: ClusterNode): Promise<void> {
    await withClient(node, 'a topic is created', async (client) => {
      const name = `topic-${this.#sent}`;
      await createTopic(client, name, name === TOPIC ? this.#partitions.length : 1);
      this.#topics.push(name);
      this.#sent += 1;
    });
  }

  /** Writes one record to each partition, and checks that its offset is new. */
  async write(node: ClusterNode, valueBytes: number): Promise<void> {
    const acknowledged: [partition: number, offset: number, name: string][] = [];
    await withClient(node, 'all partitions take a record', async (client) => {
      this.#sent += 1;
      const name = `record-${this.#sent}`;
      const batches = this.#partitions.map(() => batchOfValue(Buffer.from(`${name};`.padEnd(valueBytes, '.'))));
      const { partitionResponses } = (await client.ask(PRODUCE, 8, produceToAll(TOPIC, batches))).responses[0];
      for (const { index, errorCode, baseOffset } of partitionResponses) if (errorCode === 0) acknowledged.push([index, baseOffset, name]);
      for (const { errorCode } of partitionResponses) assert.equal(errorCode, 0);
    });
    for (const [partition, offset, name] of acknowledged) {
      const names = this.#partitions[partition];
      assert.ok(offset > Math.max(-1, ...names.keys()), `partition ${partition} uses offset ${offset} again`);
      names.set(offset, name);
    }
  }

  /** Reads everything. A request may fail and be repeated, but a response must not skip a record. */
  async expectAll(node: ClusterNode): Promise<void> {
    await withClient(node, 'the node knows all topics', async (client) => {
      for (const { name, errorCode } of (await client.ask(METADATA, 4, metadataOf(this.#topics))).topics)
        assert.equal(errorCode, 0, String(name));
    });
    for (const [partition, names] of this.#partitions.entries()) {
      const found = new Map<number, string>();
      await withClient(node, `partition ${partition} is read`, (client) => readPartition(client, partition, found));
      for (const [offset, name] of names) assert.equal(found.get(offset), name, `partition ${partition} has lost offset ${offset}`);
    }
  }
}

function withClient(node: ClusterNode, what: string, use: (client: KafkaClient) => Promise<void>): Promise<void> {
  return retry(what, async () => {
    const client = await KafkaClient.connect(node.ports.kafka);
    await use(client).finally(() => client.close());
  });
}

/** Continues after the last record in `found`, as a consumer does. */
async function readPartition(client: KafkaClient, partition: number, found: Map<number, string>): Promise<void> {
  const view = new BatchView();
  for (;;) {
    const next = Math.max(-1, ...found.keys()) + 1;
    const { responses } = await client.ask(FETCH, 11, fetchOf(TOPIC, partition, next));
    const { errorCode, highWatermark, records } = responses[0].partitions[0];
    assert.equal(errorCode, 0);
    if (next >= highWatermark) return;
    assert.ok(records instanceof Uint8Array && records.length > 0, `no records at offset ${next}`);
    for (let at = 0; at < records.length; at += view.byteLength) {
      view.reset(records, at, at + LENGTH_EXCLUDES + readI32(records, at + AT.batchLength));
      while (view.next()) {
        const value = Buffer.from(view.recordsBytes.subarray(view.valueOffset, view.valueOffset + view.valueLength));
        found.set(view.offset, value.toString('latin1', 0, value.indexOf(';')));
      }
    }
  }
}
