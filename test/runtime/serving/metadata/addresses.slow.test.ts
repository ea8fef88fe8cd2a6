import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { liveNodes } from '../../../../src/metadata/cluster-records.js';
import { ThreadCells } from '../../../../src/runtime/core/threads/thread-cells.js';
import { MetadataLink } from '../../../../src/runtime/main/metadata-link.js';
import { SETTINGS_SCHEMA } from '../../../../src/settings/schema.js';
import { DEADLINE_MS, TOKEN } from '../../../harness/cluster-node.js';
import { freePort } from '../../../harness/free-port.js';
import { eventually } from '../../../resilience/deadline.js';

/** The metadata threads of the first voters n0, n1 and so on. */
class Voters {
  readonly folder = mkdtempSync(join(tmpdir(), 'robustmq-addresses-'));
  readonly #started: MetadataLink[] = [];

  constructor(context: TestContext) {
    context.after(async () => {
      await this.stop();
      rmSync(this.folder, { recursive: true, force: true });
    });
  }

  start(at: number, ports: readonly number[], directory = `n${at}`): MetadataLink {
    const settings = SETTINGS_SCHEMA.parse({
      data_path: join(this.folder, directory),
      roles: ['meta'],
      node: { id: `n${at}` },
      grpc: { port: ports[at] },
      metadata: { token: TOKEN, peers: ports.map((port, peer) => `n${peer}=127.0.0.1:${port}`) },
    });
    const handOver = { settings, cells: ThreadCells.create(1).memory, shape: null, hasJournal: false, legacy: null };
    const link = new MetadataLink(handOver, SILENT_LOGGER);
    this.#started.push(link);
    return link;
  }

  async startAll(ports: readonly number[]): Promise<MetadataLink[]> {
    const links = ports.map((_, at) => this.start(at, ports));
    for (const link of links) await untilKnows(link, ports);
    return links;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#started.splice(0).map((link) => link.stop()));
  }
}

async function untilKnows(link: MetadataLink, ports: readonly number[]): Promise<void> {
  await link.ready();
  const known = (): string[] => liveNodes(link.catalogue.reader).map(({ address }) => address.split(':')[1]);
  await eventually(`the catalogue has the ports ${ports}`, () => known().join() === ports.join(), DEADLINE_MS);
}

test('addresses: all nodes move, then one moves, and a clone of it ends', { timeout: 300_000 }, async (context) => {
  const voters = new Voters(context);
  await voters.startAll([await freePort(), await freePort()]);
  await voters.stop();
  const ports = [await freePort(), await freePort()];
  const [first, second] = await voters.startAll(ports);

  await second.stop();
  cpSync(join(voters.folder, 'n1'), join(voters.folder, 'clone'), { recursive: true });
  ports[1] = await freePort();
  await untilKnows(voters.start(1, ports), ports);

  const clone = voters.start(1, [ports[0], await freePort()], 'clone');
  await assert.rejects(clone.ready(), /RMQ-1028 .*node 2 is already running/);
  await untilKnows(first, ports);
});

test('addresses: two clusters with the same settings have different ids', { timeout: 300_000 }, async (context) => {
  const ports = [await freePort(), await freePort()];
  const ids = new Set<string | undefined>();
  for (const count of [1, 2]) {
    const voters = new Voters(context);
    for (const link of await voters.startAll(ports)) ids.add(link.identity?.clusterId);
    assert.equal(ids.size, count);
    await voters.stop();
  }
});
