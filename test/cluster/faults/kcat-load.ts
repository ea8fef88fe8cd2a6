import assert from 'node:assert/strict';
import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { ClusterNode } from '../../harness/cluster-node.js';
import { eventually } from '../../resilience/deadline.js';

export const KCAT_TOPIC: Readonly<{ name: string; partitions: number }> = { name: 'numbers', partitions: 6 };
export const HAS_KCAT: boolean = spawnSync('kcat', ['-V']).status === 0;

const RECORD_MS = 20;
/** kcat reads its input in blocks, so short lines would wait there. */
const PADDING = 'x'.repeat(300);
const END_MS_MAX = 120_000;
/** librdkafka tells the application of each broken connection, as information. It retries by itself. */
const CONNECTION_NEWS = /Broker transport failure|All broker connections are down/;

/** A real Kafka client, librdkafka: an idempotent producer of numbered records, and a consumer group with two members. */
export class KcatLoad {
  readonly #nodes: readonly ClusterNode[];
  readonly #children: ChildProcessWithoutNullStreams[] = [];
  readonly #producer: ChildProcessWithoutNullStreams;
  readonly #timer: NodeJS.Timeout;
  readonly #errors: string[] = [];
  /** The place of each number that the group has read. */
  readonly #places = new Map<number, { readonly partition: number; readonly offset: number }>();
  #sent = 0;

  constructor(nodes: readonly ClusterNode[]) {
    this.#nodes = nodes;
    const bootstrap = nodes.map(({ kafkaAddress }) => kafkaAddress).join(',');
    const shared = ['-b', bootstrap, '-E', '-X', 'reconnect.backoff.max.ms=1000'];
    this.#producer = this.#spawn(...shared, '-P', '-t', KCAT_TOPIC.name, '-X', 'enable.idempotence=true');
    const group = ['auto.offset.reset=earliest', 'session.timeout.ms=10000', 'auto.commit.interval.ms=500'].flatMap((it) => ['-X', it]);
    for (let member = 0; member < 2; member += 1) {
      const { stdout } = this.#spawn(...shared, ...group, '-u', '-f', '%p %o %s\\n', '-G', 'readers', KCAT_TOPIC.name);
      createInterface({ input: stdout }).on('line', (line) => this.#onRecord(line));
    }
    this.#timer = setInterval(() => this.#producer.stdin.write(`${this.#sent++} ${PADDING}\n`), RECORD_MS);
  }

  endProduction(): void {
    clearInterval(this.#timer);
    this.#producer.stdin.end();
  }

  /** Checks that the group reads every record, and that each is in the log once and in order. @returns their number. */
  async finish(): Promise<number> {
    const isOver = (): boolean => this.#errors.length > 0 || (this.#producer.exitCode !== null && this.#places.size === this.#sent);
    await eventually('kcat is done', isOver, END_MS_MAX).catch(() => {
      this.#errors.push(
        `the group has read ${this.#places.size} of ${this.#sent} records; the producer's exit code is ${this.#producer.exitCode}`,
      );
    });
    assert.deepEqual(this.#errors.slice(0, 10), [], 'kcat reports no error');
    const lastOffsets = new Map<number, number>();
    for (const [number, { partition, offset }] of [...this.#places].sort(([a], [b]) => a - b)) {
      assert.ok(offset > (lastOffsets.get(partition) ?? -1), `record ${number} of kcat is out of order in partition ${partition}`);
      lastOffsets.set(partition, offset);
    }
    return this.#sent;
  }

  close(): void {
    clearInterval(this.#timer);
    for (const child of this.#children) child.kill('SIGKILL');
  }

  #onRecord(line: string): void {
    const [partition, offset, number] = line.split(' ').map(Number);
    const known = this.#places.get(number) ?? { partition, offset };
    if (known.partition !== partition || known.offset !== offset) this.#errors.push(`record ${number} is in the log twice`);
    this.#places.set(number, known);
  }

  /** A paused process keeps its sockets open, so librdkafka gives up on it by a timeout. No other node may cause one. */
  #isAboutConnection(line: string): boolean {
    const isOfPausedNode = this.#nodes.some(({ wasPaused, kafkaAddress }) => wasPaused && line.includes(kafkaAddress));
    return CONNECTION_NEWS.test(line) || (isOfPausedNode && line.startsWith('% ERROR: Local: Timed out'));
  }

  #spawn(...words: readonly string[]): ChildProcessWithoutNullStreams {
    const child = spawn('kcat', words);
    this.#children.push(child);
    child.stdin.on('error', (error) => this.#errors.push(error.message));
    createInterface({ input: child.stderr }).on('line', (line) => {
      if (/^% (?:ERROR|Delivery failed|FATAL)/.test(line) && !this.#isAboutConnection(line)) this.#errors.push(line);
    });
    return child;
  }
}
