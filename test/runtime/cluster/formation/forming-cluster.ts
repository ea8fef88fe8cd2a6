import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { BrokerError } from '../../../../src/base/errors.js';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { PRODUCT_VERSION } from '../../../../src/base/version.js';
import { Catalogue } from '../../../../src/metadata/catalogue/catalogue.js';
import { encodeBatch } from '../../../../src/metadata/catalogue/command-codec.js';
import type { Command, CommandOutcome } from '../../../../src/metadata/catalogue/commands.js';
import { encodeDelta } from '../../../../src/metadata/catalogue/delta-codec.js';
import { RESOURCE_KINDS } from '../../../../src/metadata/catalogue/record-forms.js';
import type { ResourceRecord } from '../../../../src/metadata/catalogue/resources.js';
import { raiseOfLevel } from '../../../../src/metadata/feature-level.js';
import type { CatalogueReader } from '../../../../src/metadata/ports.js';
import type { NodeIdentity } from '../../../../src/metadata/store/identity.js';
import { ClusterFormation } from '../../../../src/runtime/cluster/formation/cluster-formation.js';
import type { ClusterPlan } from '../../../../src/runtime/cluster/formation/ports.js';
import { openShape } from '../../../../src/runtime/core/data-directory/journal-shape.js';
import { noteBeforeJoin } from '../../../../src/runtime/core/data-directory/member-directory.js';
import { ThreadCatalogue } from '../../../../src/runtime/core/threads/thread-catalogue.js';
import { SETTINGS_SCHEMA, type Settings } from '../../../../src/settings/schema.js';

/* Real formations with real data directories on one real catalogue. There are no threads, no shards and no Raft. */

const ROUNDS = 12;

export interface NodeWish {
  /** `own`: it has served in this cluster as a separate broker. `joins`: it has served in a cluster of its own. */
  readonly past?: 'own' | 'joins';
  readonly settings?: object;
  readonly version?: string;
  readonly id?: number;
}

export class FormingNode {
  readonly settings: Settings;
  readonly identity: { -readonly [K in keyof NodeIdentity]: NodeIdentity[K] };
  /** The conversions of its lanes, in order. */
  readonly conversions: string[] = [];
  /** Null while the node is down. */
  formation: ClusterFormation | null = null;
  readonly #cluster: FormingCluster;

  constructor(cluster: FormingCluster, settings: Settings, identity: NodeIdentity) {
    this.#cluster = cluster;
    this.settings = settings;
    this.identity = { ...identity };
  }

  get kind(): string {
    return this.formation?.mode.kind ?? 'down';
  }

  get plan(): ClusterPlan {
    const mode = this.formation?.mode;
    assert.ok(mode?.kind === 'member', this.formation?.decision.reason);
    return mode.plan;
  }

  get shape(): Record<string, unknown> {
    return JSON.parse(readFileSync(this.pathOf('journal/shape.json'), 'utf8'));
  }

  pathOf(name: string): string {
    return join(this.settings.data_path, name);
  }

  /** @param catalogue its copy, if that is not the cluster's latest. */
  start(catalogue: ThreadCatalogue = this.#cluster.copy): void {
    if (this.settings.roles.includes('journal')) openShape(this.settings, null);
    const formation: ClusterFormation = new ClusterFormation({
      settings: () => this.settings,
      metadata: {
        catalogue,
        identity: { ...this.identity },
        isJoining: false,
        propose: async (commands) => {
          if (this.formation !== formation || !this.#cluster.hasLeader) throw new BrokerError('RMQ-1029', '(no-leader)');
          return this.#cluster.apply(...commands);
        },
      },
      conversion: async () => ({
        foundLanes: async (_settings, lanes) => {
          this.conversions.push(`found ${lanes}`);
          mkdirSync(this.pathOf('journal/lane-0'), { recursive: true });
        },
        releaseLanes: async (_settings, lanes) => {
          this.conversions.push(`release ${lanes}`);
          return { lanes, missing: [1] };
        },
      }),
      log: SILENT_LOGGER,
    });
    this.formation = formation;
  }
}

export class FormingCluster {
  readonly copy: ThreadCatalogue = new ThreadCatalogue();
  readonly nodes: FormingNode[] = [];
  hasLeader = true;
  readonly #folder = mkdtempSync(join(tmpdir(), 'robustmq-forming-'));
  readonly #catalogue = new Catalogue({ onDelta: (delta) => this.copy.apply(encodeDelta(delta, null)) });
  #index = 0;

  constructor(context: TestContext, firstVoters = 1) {
    context.after(() => rmSync(this.#folder, { recursive: true, force: true }));
    this.apply({ kind: 'initialise-cluster', id: 'first', name: 'test', tokenHash: '', firstVoters });
    this.#catalogue.isReporting = true;
    this.copy.load([...this.#catalogue.encodeFull(RESOURCE_KINDS)]);
  }

  get reader(): CatalogueReader {
    return this.#catalogue.reader;
  }

  get kinds(): string[] {
    return this.nodes.map(({ kind }) => kind);
  }

  /** A copy of the catalogue that gets no further change. */
  frozenCopy(): ThreadCatalogue {
    const copy = new ThreadCatalogue();
    copy.load([...this.#catalogue.encodeFull(RESOURCE_KINDS)]);
    return copy;
  }

  /** Registers a node, and starts its formation unless its version has none. */
  add({ past, settings: given, version = PRODUCT_VERSION, id = this.nodes.length === 0 ? 1 : 0 }: NodeWish = {}): FormingNode {
    const name = `n${this.nodes.length + 1}`;
    // Two shards: none runs, and their number only sets that of the lanes.
    const settings = SETTINGS_SCHEMA.parse({ data_path: join(this.#folder, name), runtime: { shards: 2 }, ...given });
    const [outcome] = this.apply({ kind: 'register-node', id, uuid: name, name, address: '', roles: settings.roles, version });
    assert.ok(outcome.isOk);
    const node = new FormingNode(this, settings, { clusterId: this.reader.get('cluster', {})?.id ?? '', nodeId: outcome.id, uuid: name });
    if (past !== undefined) {
      openShape(settings, null);
      mkdirSync(node.pathOf('journal/lane-0/earlier'), { recursive: true });
    }
    if (past === 'joins') noteBeforeJoin(settings.data_path, { clusterId: 'other', nodeId: 1, uuid: 'earlier' });
    this.nodes.push(node);
    if (version === PRODUCT_VERSION) node.start();
    return node;
  }

  recordOf({ identity }: FormingNode): ResourceRecord<'node'> {
    return this.reader.get('node', { id: identity.nodeId }) ?? assert.fail('it is registered');
  }

  change(node: FormingNode, changes: Partial<Command<'change-node'>>): void {
    assert.ok(this.apply({ ...this.recordOf(node), kind: 'change-node', state: 'active', expected: null, ...changes })[0].isOk);
  }

  /** Does what the leader of the catalogue and the ticks of the nodes do, until nothing is left. @param prepares as their shard sets would. */
  async settle(prepares = true): Promise<void> {
    for (let round = 0; round < ROUNDS; round += 1) {
      const raise = this.hasLeader ? raiseOfLevel(this.reader) : null;
      if (raise !== null) this.apply(raise);
      for (const { formation } of this.nodes) {
        formation?.tick();
        await nextTurn();
        if (prepares) await formation?.prepare(formation.mode);
      }
    }
  }

  apply(...commands: readonly Command[]): readonly CommandOutcome[] {
    this.#index += 1;
    const data = encodeBatch({ atMs: 1_700_000_000_000, envelopes: commands.map((command) => ({ command, requestId: null })) });
    return this.#catalogue.apply({ index: this.#index, term: 1, type: 'normal', data });
  }
}
