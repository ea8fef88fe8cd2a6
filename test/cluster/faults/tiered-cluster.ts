import assert from 'node:assert/strict';
import mqtt from 'mqtt';
import { STORAGE_EVICT, STORAGE_UPLOAD } from '../../../src/admin/questions/remote-storage.js';
import { openObjectStore } from '../../../src/storage/objects/open-store.js';
import { said } from '../../clients/run-ctl.js';
import { numbersBelow, payloadOf, WAIT_MS } from '../../durability/tiered-broker.js';
import type { Cluster } from '../../harness/cluster.js';
import type { ClusterNode } from '../../harness/cluster-node.js';
import { eventually, pass } from '../../resilience/deadline.js';
import { type S3Server, storeOptions } from '../../storage/objects/servers.js';
import { type Moment, StoreGate } from './store-gates.js';

/** Each stream has a partition in each log group, and each node leads at least two groups while the leads are balanced. */
const GROUPS = 6;
/** One message for each of so many topics reaches nearly all partitions. */
const TOPICS = 18;
const FEED_PAUSE_MS = 250;
const REMOTE = [
  ...['upload_interval=1s', 'cache_bytes=0', 'delete_grace=1s', 'orphan_grace=8s'],
  'evict_below=0', // Records leave the disk only by `storage evict`.
  'request_timeout=90s', // A held request does not time out while another node starts.
  'checkpoint_interval=0', // An expired object would stay until the next checkpoint.
];

/** Three nodes, each behind a gate to the store. The stream `history` keeps its records, and those of `brief` expire after a second. */
export class TieredCluster {
  /** The numbers of the messages of `history` that were acknowledged. */
  readonly acknowledged: number[] = [];
  readonly #cluster: Cluster;
  readonly #s3: S3Server;
  readonly #gates: StoreGate[] = [];
  /** The node that was caught longest ago is looked at first. */
  readonly #caught: ClusterNode[] = [];
  #feeds = 0;

  constructor(cluster: Cluster, s3: S3Server) {
    this.#cluster = cluster;
    this.#s3 = s3;
  }

  /** A node that is ready. */
  get node(): ClusterNode {
    return this.#cluster.members.find(({ state }) => state === 'running') ?? assert.fail('no node runs');
  }

  gateOf({ number }: ClusterNode): StoreGate {
    return this.#gates[number - 1];
  }

  async start(): Promise<void> {
    const { url, endpoint, region, accessKeyId, secretAccessKey } = this.#s3;
    for (let count = 0; count < 3; count += 1) this.#gates.push(await StoreGate.start(endpoint));
    const remote = [...REMOTE, `url=${url}`, `region=${region}`, `access_key_id=${accessKeyId}`, `secret_access_key=${secretAccessKey}`];
    await this.#cluster.startThree(undefined, (node) => [
      ...[`journal.groups=${GROUPS}`, 'journal.segment_age=2s'],
      ...[...remote, `endpoint=${this.gateOf(node).proxy.endpoint}`].map((setting) => `storage.remote.${setting}`),
    ]);
    for (const [name, time] of Object.entries({ history: '0', brief: '1s' })) {
      const flags = ['--filters', `${name}/#`, '--partitions', String(GROUPS), '--tier', 'behind', '--retention-time', time];
      await said(this.node, 'stream', 'create', name, ...flags);
    }
    for (const node of this.#cluster.members)
      await eventually('every node knows the streams', async () => (await said(node, 'stream', 'list')).includes('brief'), WAIT_MS);
  }

  async stop(): Promise<void> {
    for (const gate of this.#gates) gate.open('drop');
    await Promise.all(this.#gates.map(({ proxy }) => proxy.stop()));
  }

  /**
   * Feeds the streams until one node has a request held at each of the moments, and still leads the log groups of those requests. By then the
   * cluster is whole, and has records that could be evicted.
   * @returns that node, and the lanes that it leads.
   */
  async catchLeader(deletion: Moment, uploads: readonly Moment[]): Promise<{ node: ClusterNode; lanes: number[] }> {
    for (const gate of this.#gates) gate.hold([deletion]);
    for (const untilMs = performance.now() + WAIT_MS; performance.now() < untilMs; await this.#feed()) {
      if (!(await this.#isWhole()) || (await this.evict(true)) === 0) continue;
      for (const node of this.#cluster.members.toSorted((a, b) => this.#caught.lastIndexOf(a) - this.#caught.lastIndexOf(b))) {
        const gate = this.gateOf(node);
        if (gate.heldGroups === null) continue;
        const led = (await node.lanes()).lanes.filter(({ leader }) => leader === node.name);
        if (!gate.heldGroups.every((group) => led.some(({ groups }) => groups.includes(group)))) {
          gate.open('pass');
          gate.hold([deletion]);
        } else if (gate.heldGroups.length === 1) {
          // A held upload stops its log group, which then has nothing more to delete. So the deletion is caught first.
          gate.hold([deletion, ...uploads]);
        } else {
          for (const other of this.#gates) if (other !== gate) other.open('pass');
          this.#caught.push(node);
          return { node, lanes: led.map(({ lane }) => lane) };
        }
      }
    }
    return assert.fail(`no leader came to the moments ${[deletion, ...uploads].join(', ')}`);
  }

  /** A lane whose lead is moving does not take part. @returns the bytes of `history` that are evicted, or would be. */
  async evict(isDryRun = false): Promise<number> {
    const answer = await this.node.ask({ verb: 'ask', question: STORAGE_EVICT.name, ask: { stream: 'history', isDryRun } });
    return STORAGE_EVICT.answers.parse(answer).bytes;
  }

  /** Lists the folders of the log groups in the store itself. @returns the number of their objects. */
  async objectsInStore(): Promise<number> {
    const store = await openObjectStore(storeOptions(this.#s3));
    let count = 0;
    try {
      for (const folder of new Set(this.#gates.flatMap(({ folders }) => [...folders]))) {
        let next: string | null = null;
        do {
          const page = await store.list(folder, next, AbortSignal.timeout(WAIT_MS));
          count += page.objects.length;
          next = page.next;
        } while (next !== null);
      }
    } finally {
      store.close();
    }
    return count;
  }

  /** Publishes to the two streams in turn, and has each portion uploaded by itself. So about every second object expires. */
  async #feed(): Promise<void> {
    const { node } = this;
    const stream = this.#feeds % 2 === 0 ? 'brief' : 'history';
    this.#feeds += 1;
    const first = this.#feeds * TOPICS;
    const acknowledged = await publishOnce(node, stream, first);
    if (stream === 'history') this.acknowledged.push(...acknowledged);
    await node.ask({ verb: 'ask', question: STORAGE_UPLOAD.name, ask: {} });
    await pass(FEED_PAUSE_MS);
  }

  /** Whether all nodes run, and every lane has three copies in sync. The leads need not be back where the plan has them. */
  async #isWhole(): Promise<boolean> {
    if (this.#cluster.members.some(({ state }) => state !== 'running')) return false;
    return (await this.node.lanes()).lanes.every(({ copiesInSync }) => copiesInSync === 3);
  }
}

/**
 * Publishes one numbered message to each topic. On a busy machine a move of a lead can take so long that the node disconnects its clients.
 * @returns the numbers that were acknowledged.
 */
async function publishOnce({ mqttUrl }: ClusterNode, stream: string, first: number): Promise<number[]> {
  const client = mqtt.connect(mqttUrl, { protocolVersion: 5, reconnectPeriod: 0 });
  const acknowledged: number[] = [];
  const publish = async (at: number): Promise<void> => {
    await client.publishAsync(`${stream}/${at}`, payloadOf(first + at), { qos: 1 });
    acknowledged.push(first + at);
  };
  const ended = new Promise<unknown>((resolve) => client.once('close', () => resolve(null)).on('error', resolve));
  await Promise.race([ended, Promise.allSettled(numbersBelow(TOPICS).map(publish))]);
  client.end(true);
  return acknowledged;
}
