import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import mqtt from 'mqtt';
import { HEARTBEAT, JOIN_GROUP, LEAVE_GROUP, SYNC_GROUP } from '../../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT, OFFSET_FETCH } from '../../../src/protocols/kafka/messages/offsets.js';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS, DELETE_TOPICS } from '../../../src/protocols/kafka/messages/topics.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually, pass } from '../../resilience/deadline.js';
import { KafkaClient } from './kafka-client.js';
import { readPartition } from './read-partition.js';
import { batchOf, NO_ID, produceOf } from './requests.js';

/*
  200 producers, 50 groups that come and go, topics that are made and deleted, and MQTT clients on the same stream, for as long as is said. Each producer counts, so
  whoever reads sees what is missing.

    node dist/test/protocols/kafka/soak.js [--minutes 60] [--set journal.x=y]...

  Memory rises and falls with the active segments. Small ones (journal.segment_bytes=8MiB) show within the hour whether anything else makes it grow.
*/

const PRODUCERS = 200;
const GROUPS = 50;
const PARTITIONS = 16;
const TOPIC = 'soak';
const PAUSE_MS = 100;
const GROUP_LIFE_MS = 10_000;
const STALL_MS_MAX = 2_000;
const SAMPLE_MS = 5_000;
const MIB = 2 ** 20;

export interface SoakFindings {
  readonly records: number;
  readonly lives: number;
  readonly topics: number;
  /** What was missing, twice or out of order where it must not be. */
  readonly faults: readonly string[];
  /** The longest that a producer waited. */
  readonly stallMs: number;
  readonly meanWaitMs: number;
  /** Of the broker, resident, in MiB: since when the first third of the time was over. */
  readonly residentMiB: readonly number[];
  /** Likewise without mapped files, whose pages the system takes away as it likes. */
  readonly anonymousMiB: readonly number[];
}

/** How far each producer was when somebody looked. */
class Counts {
  readonly #last = new Map<string, number>();
  readonly #who: string;
  readonly #faults: string[];
  readonly #maySeeTwice: boolean;

  constructor(who: string, faults: string[], maySeeTwice: boolean) {
    this.#who = who;
    this.#faults = faults;
    this.#maySeeTwice = maySeeTwice;
  }

  see(value: string): void {
    const [producer, text] = value.split(' ');
    const number = Number(text);
    const last = this.#last.get(producer);
    if (last !== undefined && number !== last + 1 && !(this.#maySeeTwice && number <= last))
      this.#faults.push(`${this.#who}: ${number} of producer ${producer} after ${last}`);
    if (last === undefined || number > last) this.#last.set(producer, number);
  }

  lastOf(producer: number): number {
    return this.#last.get(String(producer)) ?? -1;
  }
}

class Soak {
  readonly #broker: BrokerProcess;
  readonly #faults: string[] = [];
  readonly #sent = new Array<number>(PRODUCERS).fill(-1);
  #isOn = true;
  #stallMs = 0;
  #waitedMs = 0;
  #lives = 0;
  #topics = 0;

  constructor(broker: BrokerProcess) {
    this.#broker = broker;
  }

  async run(durationMs: number, say: (line: string) => void): Promise<SoakFindings> {
    const admin = await this.#connect();
    await this.#createTopic(admin, TOPIC, PARTITIONS);
    const live = new Counts('MQTT subscriber', this.#faults, false);
    const subscriber = await mqtt.connectAsync(this.#broker.url, { protocolVersion: 5 });
    subscriber.on('message', (_topic, payload) => live.see(payload.toString()));
    await subscriber.subscribeAsync(TOPIC, { qos: 1 });
    const sleeper = new Counts('MQTT session', this.#faults, true);
    const endsMs = Date.now() + durationMs;
    const others = Promise.all([
      ...Array.from({ length: GROUPS }, (_, group) => this.#group(group)),
      this.#session(sleeper),
      this.#comingAndGoing(admin),
    ]);
    const producers = Promise.all(this.#sent.map((_, producer) => this.#produce(producer)));
    const resident: number[] = [];
    const anonymous: number[] = [];
    while (Date.now() < endsMs) {
      await Promise.race([pass(SAMPLE_MS), producers, others]);
      const mib = memoryMiB(this.#broker.pid, 'VmRSS');
      if (Date.now() > endsMs - (durationMs * 2) / 3) {
        resident.push(mib);
        anonymous.push(memoryMiB(this.#broker.pid, 'RssAnon'));
      }
      say(
        `${this.#total} records, ${this.#lives} lives of groups, ${this.#topics} topics, ${mib.toFixed(0)} MiB, longest wait ${this.#stallMs} ms`,
      );
    }
    this.#isOn = false;
    await producers;
    await others;
    const hasAll = (): boolean => this.#sent.every((sent, producer) => live.lastOf(producer) === sent);
    await eventually('the subscriber has all records', hasAll).catch(() => {}); // The faults below name what is missing.
    for (const [producer, sent] of this.#sent.entries())
      if (live.lastOf(producer) !== sent)
        this.#faults.push(`MQTT subscriber: ${live.lastOf(producer)} of producer ${producer} instead of ${sent}`);
    await subscriber.endAsync();
    admin.close();
    return {
      records: this.#total,
      stallMs: this.#stallMs,
      meanWaitMs: this.#waitedMs / this.#total,
      lives: this.#lives,
      topics: this.#topics,
      faults: this.#faults,
      residentMiB: resident,
      anonymousMiB: anonymous,
    };
  }

  get #total(): number {
    return this.#sent.reduce((sum, last) => sum + last + 1, 0);
  }

  #connect(): Promise<KafkaClient> {
    return KafkaClient.connect(this.#broker.portOf('kafka.tcp'));
  }

  async #createTopic(client: KafkaClient, name: string, numPartitions: number): Promise<void> {
    const topic = { name, numPartitions, replicationFactor: 1, assignments: [], configs: [] };
    const { topics } = await client.ask(CREATE_TOPICS, 4, { topics: [topic], timeoutMs: 30_000, validateOnly: false });
    if (topics[0].errorCode !== 0) this.#faults.push(`topic ${name}: error ${topics[0].errorCode}`);
  }

  async #produce(producer: number): Promise<void> {
    const client = await this.#connect();
    while (this.#isOn) {
      const next = this.#sent[producer] + 1;
      const beganMs = Date.now();
      const { responses } = await client.ask(PRODUCE, 9, produceOf(TOPIC, producer % PARTITIONS, batchOf(`${producer} ${next}`)));
      const { errorCode } = responses[0].partitionResponses[0];
      const waitedMs = Date.now() - beganMs;
      this.#waitedMs += waitedMs;
      this.#stallMs = Math.max(this.#stallMs, waitedMs);
      if (errorCode === 0) this.#sent[producer] = next;
      else this.#faults.push(`producer ${producer}: error ${errorCode}`);
      await pass(PAUSE_MS);
    }
    client.close();
  }

  /** Reads one partition, life after life, from where it was. */
  async #group(number: number): Promise<void> {
    const groupId = `soak-${number}`;
    const partition = number % PARTITIONS;
    const counts = new Counts(groupId, this.#faults, false);
    const wanted = [{ name: TOPIC, topicId: NO_ID, partitionIndexes: [partition] }];
    while (this.#isOn) {
      const client = await this.#connect();
      const { memberId, generationId } = await this.#join(client, groupId);
      const place = { groupId, generationId, memberId, groupInstanceId: null };
      const known = (await client.ask(OFFSET_FETCH, 7, { groupId, topics: wanted, groups: [], requireStable: false })).topics[0]
        .partitions[0];
      let offset = Math.max(0, known.committedOffset);
      for (const endsMs = Date.now() + GROUP_LIFE_MS; this.#isOn && Date.now() < endsMs; await pass(5 * PAUSE_MS)) {
        const { values, next } = await readPartition(client, TOPIC, partition, offset);
        for (const value of values) counts.see(value);
        offset = next;
        const committed = { partitionIndex: partition, committedOffset: offset, committedLeaderEpoch: -1, committedMetadata: '' };
        const { topics } = await client.ask(OFFSET_COMMIT, 8, {
          ...{ groupId, generationIdOrMemberEpoch: generationId, memberId, groupInstanceId: null },
          topics: [{ name: TOPIC, topicId: NO_ID, partitions: [committed] }],
        });
        const { errorCode } = await client.ask(HEARTBEAT, 4, place);
        if (topics[0].partitions[0].errorCode + errorCode !== 0)
          this.#faults.push(`${groupId}: ${topics[0].partitions[0].errorCode} ${errorCode}`);
      }
      await client.ask(LEAVE_GROUP, 1, { groupId, memberId, members: [] });
      client.close();
      this.#lives += 1;
    }
  }

  async #join(client: KafkaClient, groupId: string): Promise<{ readonly memberId: string; readonly generationId: number }> {
    const protocols = [{ name: 'range', metadata: new Uint8Array(0) }];
    const asked = {
      groupId,
      sessionTimeoutMs: 30_000,
      rebalanceTimeoutMs: 30_000,
      groupInstanceId: null,
      protocolType: 'consumer',
      protocols,
      reason: null,
    };
    const { memberId } = await client.ask(JOIN_GROUP, 5, { ...asked, memberId: '' });
    const { errorCode, generationId } = await client.ask(JOIN_GROUP, 5, { ...asked, memberId });
    if (errorCode !== 0) this.#faults.push(`${groupId}: error ${errorCode} at joining`);
    const assignments = [{ memberId, assignment: new Uint8Array(0) }];
    const kind = { protocolType: null, protocolName: null };
    await client.ask(SYNC_GROUP, 3, { groupId, generationId, memberId, groupInstanceId: null, ...kind, assignments });
    return { memberId, generationId };
  }

  /** Away as long as it is there: what came meanwhile waits for it. */
  async #session(counts: Counts): Promise<void> {
    const options = { clientId: 'soak', clean: false, protocolVersion: 5, properties: { sessionExpiryInterval: 3600 } } as const;
    while (this.#isOn) {
      const client = mqtt.connect(this.#broker.url, options);
      client.on('message', (_topic, payload) => counts.see(payload.toString()));
      await client.subscribeAsync(TOPIC, { qos: 1 });
      await pass(GROUP_LIFE_MS / 2);
      await client.endAsync();
      if (this.#isOn) await pass(GROUP_LIFE_MS / 2);
    }
  }

  async #comingAndGoing(admin: KafkaClient): Promise<void> {
    while (this.#isOn) {
      const name = `soak-${this.#topics}`;
      await this.#createTopic(admin, name, 4);
      await admin.ask(PRODUCE, 9, produceOf(name, 3, batchOf('for a moment')));
      await admin.ask(DELETE_TOPICS, 4, { topics: [], topicNames: [name], timeoutMs: 30_000 });
      this.#topics += 1;
      await pass(10 * PAUSE_MS);
    }
  }
}

function memoryMiB(pid: number, field: string): number {
  const kib = new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1];
  return (Number(kib ?? 0) * 1024) / MIB;
}

/** Percent of the mean in an hour, by the line that fits best. */
export function slopeOf(samples: readonly number[]): number {
  const mean = samples.reduce((sum, value) => sum + value, 0) / samples.length;
  const middle = (samples.length - 1) / 2;
  const above = samples.reduce((sum, value, at) => sum + (at - middle) * (value - mean), 0);
  const below = samples.reduce((sum, _value, at) => sum + (at - middle) ** 2, 0);
  return ((above / below) * 100 * 3_600_000) / SAMPLE_MS / mean;
}

export async function soak(minutes: number, say: (line: string) => void, settings: readonly string[] = []): Promise<SoakFindings> {
  const broker = new BrokerProcess({ settings: ['runtime.shards=3', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0', ...settings] });
  try {
    await broker.start();
    return await new Soak(broker).run(minutes * 60_000, say);
  } finally {
    await broker.dispose();
  }
}

async function main(): Promise<void> {
  const { values } = parseArgs({ options: { minutes: { type: 'string', default: '60' }, set: { type: 'string', multiple: true } } });
  const say = (line: string): unknown => process.stdout.write(`${line}\n`);
  const { records, stallMs, faults, residentMiB, anonymousMiB } = await soak(Number(values.minutes), say, values.set);
  for (const fault of faults.slice(0, 20)) say(fault);
  say(`${records} records, ${faults.length} faults, longest wait ${stallMs} ms`);
  for (const [name, samples] of Object.entries({ resident: residentMiB, anonymous: anonymousMiB }))
    say(`${name}: ${Math.min(...samples).toFixed(0)} to ${Math.max(...samples).toFixed(0)} MiB, ${slopeOf(samples).toFixed(1)} % an hour`);
  process.exitCode = faults.length === 0 && stallMs <= STALL_MS_MAX ? 0 : 1;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await main();
