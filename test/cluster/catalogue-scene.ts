import { spawnSync } from 'node:child_process';
import { randomFillSync } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onlyListeners } from '../../bench/robust-bench/free-ports.js';
import { SystemClock } from '../../src/base/clock.js';
import { MetadataClient } from '../../src/metadata/client/metadata-client.js';
import { CatalogueService, Consistency } from '../../src/metadata/grpc/generated/robustmq/v1/catalogue.js';
import { ClusterService, type StatusResponse } from '../../src/metadata/grpc/generated/robustmq/v1/cluster.js';
import { Kind } from '../../src/metadata/grpc/generated/robustmq/v1/resources.js';
import { Cluster, peersOf } from '../harness/cluster.js';
import { type ClusterNode, TOKEN } from '../harness/cluster-node.js';
import type { Host, Hosts } from '../harness/hosts.js';

const PAGE = 1000;

interface Tls {
  readonly ca: Buffer;
  readonly own: { readonly cert: Buffer; readonly key: Buffer };
}

/** A cluster of three nodes, in network namespaces where possible, with gRPC clients of its catalogue. */
export class CatalogueScene {
  readonly hosts: Hosts;
  readonly nodes: readonly ClusterNode[];
  readonly #cluster = new Cluster(tmpdir());
  readonly #tls: Tls | null;
  readonly #clients: MetadataClient[] = [];

  constructor(hosts: Hosts) {
    const { folder } = this.#cluster;
    this.hosts = hosts;
    this.#tls = hosts.hasNetwork ? makeTls(folder, hosts.hosts) : null;
    // One shard: these tests are about the catalogue.
    const defaults = [...onlyListeners('mqtt.tcp', 'grpc'), 'runtime.shards=1'];
    this.nodes = hosts.hosts.map(({ address, port, prefix }) =>
      this.#cluster.prepare({ host: address, ports: { mqtt: 0, kafka: 0, grpc: port }, prefix, defaults }),
    );
    for (const { name, settings } of this.nodes) {
      const files = Object.entries({ cert: `${name}.cert`, key: `${name}.key`, ca: 'ca.pem' });
      if (hosts.hasNetwork) settings.push(...files.map(([part, file]) => `grpc.tls.${part}=${join(folder, file)}`));
      settings.push(peersOf(this.nodes));
    }
  }

  /** A client of the given nodes, or of all nodes if none is given. */
  client(...nodes: readonly ClusterNode[]): MetadataClient {
    const client = new MetadataClient({
      addresses: (nodes.length === 0 ? this.nodes : nodes).map(({ grpcAddress }) => grpcAddress),
      token: TOKEN,
      tls: this.#tls,
      clock: new SystemClock(),
      fillRandom: (bytes) => void randomFillSync(bytes),
    });
    this.#clients.push(client);
    return client;
  }

  /** The node that leads, as most see it. */
  async leader(): Promise<ClusterNode> {
    for (;;) {
      for (const node of this.nodes) {
        if (!node.isRunning) continue;
        const status = await statusOf(this.client(node), 2000).catch(() => null);
        if (status !== null && status.leader !== 0 && status.leader === status.nodeId) return node;
      }
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  async close(): Promise<void> {
    this.hosts.heal();
    for (const client of this.#clients) client.close();
    await this.#cluster.close();
    this.hosts.close();
  }
}

export function statusOf(client: MetadataClient, deadlineMs = 20_000): Promise<StatusResponse> {
  return client.call(ClusterService.status, {}, deadlineMs);
}

export async function put(client: MetadataClient, key: string, value: string, deadlineMs: number): Promise<void> {
  const resource = { resource: { $case: 'setting' as const, value: { scope: 0, key, value } } };
  await client.call(CatalogueService.put, { resource, expectedRevision: undefined, requestId: Buffer.alloc(0) }, deadlineMs);
}

/** A read that must be fresh. @returns null if there is no such setting. */
export async function get(client: MetadataClient, key: string, deadlineMs: number): Promise<string | null> {
  const answer = await client.call(
    CatalogueService.get,
    { key: { key: { $case: 'setting', value: { scope: 0, key } } }, consistency: Consistency.LINEARIZABLE },
    deadlineMs,
  );
  const resource = answer.record?.resource?.resource;
  return resource?.$case === 'setting' ? resource.value.value : null;
}

/** All settings as a node has them, without asking others. */
export async function settingsOf(client: MetadataClient): Promise<Map<string, string>> {
  const settings = new Map<string, string>();
  let pageToken = '';
  do {
    const page = await client.call(CatalogueService.list, {
      kind: Kind.SETTING,
      tenant: '',
      prefix: '',
      pageSize: PAGE,
      pageToken,
      consistency: Consistency.LOCAL,
    });
    for (const { resource } of page.records)
      if (resource?.resource?.$case === 'setting') settings.set(resource.resource.value.key, resource.resource.value.value);
    pageToken = page.nextPageToken;
  } while (pageToken !== '');
  return settings;
}

function makeTls(folder: string, hosts: readonly Host[]): Tls {
  const openssl = (...words: readonly string[]): void => {
    const { status, stderr } = spawnSync('openssl', words, { cwd: folder, encoding: 'utf8' });
    if (status !== 0) throw new Error(`openssl ${words[0]}: ${stderr}`);
  };
  const curve = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];
  openssl('req', '-x509', ...curve, '-days', '2', '-subj', '/CN=tests', '-keyout', 'ca.key', '-out', 'ca.pem');
  const names = [...hosts.map((_, at) => `n${at + 1}`), 'client'];
  for (const [at, name] of names.entries()) {
    openssl('req', ...curve, '-subj', `/CN=${name}`, '-keyout', `${name}.key`, '-out', `${name}.csr`);
    writeFileSync(join(folder, 'names'), `subjectAltName=IP:${hosts[at]?.address ?? '127.0.0.1'}\n`);
    openssl(
      ...['x509', '-req', '-in', `${name}.csr`, '-CA', 'ca.pem', '-CAkey', 'ca.key', '-CAcreateserial'],
      '-days',
      '2',
      '-extfile',
      'names',
      '-out',
      `${name}.cert`,
    );
  }
  const read = (name: string): Buffer => readFileSync(join(folder, name));
  return { ca: read('ca.pem'), own: { cert: read('client.cert'), key: read('client.key') } };
}
