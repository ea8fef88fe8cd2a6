import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import mqtt from 'mqtt';
import { USER_PUT } from '../../../../src/admin/questions/mqtt-access.js';
import { askControl } from '../../../../src/launcher/control-client.js';
import { LIST_TRANSACTIONS } from '../../../../src/protocols/kafka/messages/transactions.js';
import { NO_PARTITION_BLOCKS } from '../../../clients/three-shards.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { createTopic } from '../batches.js';
import { KafkaClient } from '../kafka-client.js';
import type { Generated, Generator } from './generator.js';
import { Lane } from './lane.js';
import { TOPICS } from './values.js';

const PROBE = fileURLToPath(new URL('./hold-probe.js', import.meta.url));
const HELD_MS_MAX = 250;
const MEMORY_BYTES_MAX = 2 ** 30;
const MEMORY_LOOK_MS = 50;
const PAGE_BYTES = 4096;
const LANES = 48;
const PARTITIONS_PER_TOPIC_MAX = 100_000;
/** These may wait for records or for other members as long as they say. The lane then leaves, as a client would that gives up. */
const WAITING = /^(Fetch|ShareFetch|JoinGroup|SyncGroup)$/;
const ANSWER_MS_MAX = 120_000;

export interface Findings {
  readonly faults: string[];
  requests: number;
  heldMsMax: number;
  residentBytesMax: number;
}

/** A broker of its own with three shards, a few topics and an MQTT subscriber, and the clients that send generated requests to it. */
export class Round {
  readonly #generator: Generator;
  readonly #findings: Findings;
  readonly #broker = new BrokerProcess({
    settings: [
      'runtime.shards=3',
      'kafka.tcp.enabled=true',
      'kafka.tcp.port=0',
      'auth.anonymous=true',
      `mqtt.overload.memory_max=${MEMORY_BYTES_MAX}`,
      'mqtt.overload.enabled=false', // Default off: shedding would hide a broker that exceeds that limit.
      NO_PARTITION_BLOCKS, // Default off: requests for a few partitions must span the shards.
    ],
    environment: { NODE_OPTIONS: `--import ${JSON.stringify(PROBE)}` },
    // As users run it. With --single-threaded-gc, the probe would charge a shard for work that other threads normally do.
    nodeFlags: [],
  });
  readonly #cleanUps: (() => void)[] = [];
  #lanes: Lane[] = [];
  /** It has no requests of its own under way, so it stays connected. */
  #witness: KafkaClient | null = null;
  #residentBytes = 0;
  /** Superusers may have set quotas, which delay any response. */
  #mayBeThrottled = false;

  constructor(generator: Generator, findings: Findings) {
    this.#generator = generator;
    this.#findings = findings;
  }

  async start(): Promise<void> {
    const broker = this.#broker;
    await broker.start();
    const port = broker.portOf('kafka.tcp');
    const witness = await KafkaClient.connect(port);
    this.#witness = witness;
    const { topicIds } = this.#generator.values;
    topicIds.length = 0;
    for (const [name, partitions, settings] of TOPICS) topicIds.push(await createTopic(witness, name, partitions, settings));
    const subscriber = await mqtt.connectAsync(broker.url, { reconnectPeriod: 0 });
    subscriber.on('error', () => {}); // Generated rules may disconnect it.
    await subscriber.subscribeAsync('heard/#');
    this.#lanes = Array.from({ length: LANES }, () => new Lane(port));
    const timer = setInterval(() => this.#lookAtMemory(), MEMORY_LOOK_MS);
    this.#cleanUps.push(
      () => clearInterval(timer),
      () => subscriber.end(true),
      () => witness.close(),
    );
    assert.equal(broker.stderr.filter((line) => /^held 0 .*shard/.test(line)).length, 3, `each shard has a probe: ${broker.stderr}`);
    broker.stderr.length = 0; // Threads are held while they load their code.
  }

  /** Creates a topic with as many partitions as one may have. */
  async createWidestTopic(): Promise<void> {
    assert.ok(this.#witness !== null);
    await createTopic(this.#witness, 'widest', PARTITIONS_PER_TOPIC_MAX, {});
  }

  /** Half of the clients are superusers from now on, so that requests about users, rules and quotas take effect. */
  async admitSuperusers(): Promise<void> {
    const ask = { name: 'root', password: 'secret', isSuperuser: true };
    await askControl(this.#broker.dataPath, { verb: 'ask', question: USER_PUT.name, ask }, ANSWER_MS_MAX);
    for (const lane of this.#lanes.slice(0, LANES / 2)) {
      lane.close();
      lane.isSuperuser = true;
    }
    this.#mayBeThrottled = true;
  }

  /** Small requests on all connections at once. */
  async sendSmall(count: number): Promise<void> {
    const end = this.#findings.requests + count;
    await Promise.all(
      this.#lanes.map(async (lane) => {
        while (this.#findings.requests < end) await this.#send(lane, this.#generator.small(lane.learned), 50);
      }),
    );
    await this.#judge(`${count} small requests`);
  }

  /** One large request, alone, so that a fault can be put down to it. */
  async sendLarge(only: RegExp): Promise<void> {
    const [lane] = this.#lanes;
    const generated = this.#generator.large(lane.learned, only);
    await this.#send(lane, generated, 1500);
    await this.#judge(generated.description);
  }

  async dispose(): Promise<void> {
    for (const cleanUp of this.#cleanUps) cleanUp();
    for (const lane of this.#lanes) lane.close();
    await this.#broker.dispose();
  }

  async #send(lane: Lane, generated: Generated, waitMs: number): Promise<void> {
    const isFlood = generated.times > LANES; // Its requests may take long in sum.
    const mayWait = WAITING.test(generated.api.definition.name) || this.#mayBeThrottled || isFlood;
    this.#findings.requests += 1; // A frame that is sent many times counts once.
    const outcome = await lane.send(generated, mayWait ? waitMs : ANSWER_MS_MAX);
    if (outcome === 'silent' && !mayWait) this.#report(`no response to ${generated.description}`);
  }

  /** Notes what the broker reported since the last call. */
  async #judge(cause: string): Promise<void> {
    const findings = this.#findings;
    const { stderr, log } = this.#broker;
    // Every shard answers this request, so each has finished the turn that it was in.
    const request = { stateFilters: [], producerIdFilters: [0], durationFilter: -1 };
    await this.#witness?.ask(LIST_TRANSACTIONS, 0, request).catch(() => this.#report(`another client was cut off by ${cause}`));
    for (const line of stderr.splice(0)) {
      const [, ms, thread] = /^held (\d+) (.*)$/.exec(line) ?? [];
      if (ms === undefined) this.#report(`${line} after ${cause}`);
      else if (thread.includes('shard')) {
        findings.heldMsMax = Math.max(findings.heldMsMax, Number(ms));
        if (Number(ms) >= HELD_MS_MAX) this.#report(`a shard was held for ${ms} ms by ${cause}`);
      }
    }
    for (const line of log.splice(0))
      if (line.level === 'error' || line.level === 'fatal') this.#report(`${JSON.stringify(line).slice(0, 1000)} after ${cause}`);
    if (this.#residentBytes > MEMORY_BYTES_MAX) this.#report(`the broker took ${this.#residentBytes} bytes with ${cause}`);
    findings.residentBytesMax = Math.max(findings.residentBytesMax, this.#residentBytes);
    this.#residentBytes = 0;
  }

  /** A long run shows its faults while it goes on. */
  #report(fault: string): void {
    this.#findings.faults.push(fault);
    process.stderr.write(`${fault}\n`);
  }

  /** A broker that is far beyond the cap is ended, as its container would end it. */
  #lookAtMemory(): void {
    const [, resident, shared] = readFileSync(`/proc/${this.#broker.pid}/statm`, 'latin1').split(' ').map(Number);
    this.#residentBytes = Math.max(this.#residentBytes, (resident - shared) * PAGE_BYTES);
    if (this.#residentBytes > 2 * MEMORY_BYTES_MAX) void this.#broker.kill();
  }
}
