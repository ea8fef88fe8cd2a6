import { shapeOfLanes } from '../../../journal/placement.js';
import type { Command } from '../../../metadata/catalogue/commands.js';
import { drawClusterId } from '../../../metadata/cluster-id.js';
import type { MetadataNode } from '../../../metadata/metadata-node.js';
import { hashOfToken } from '../../../metadata/node-access.js';
import { seedSetting, topicIdSeedOf } from '../../../metadata/topic-id-seed.js';
import type { Settings } from '../../../settings/schema.js';
import { freeBytesOf } from '../../core/data-directory/free-space.js';
import { type FirstMachine, firstCommands } from './first-commands.js';
import type { MetadataHandOver } from './orders.js';

/* The commands that a leader proposes when it starts. */

/** Creates the catalogue, or takes over that of the cluster which the node has left with `cluster begin-anew`. */
export function foundingCommands(node: MetadataNode, { settings, legacy, streamDefaults }: MetadataHandOver): readonly Command[] {
  const { clusterId, nodeId, uuid } = node.identity;
  if (node.reader.get('cluster', {}) !== null)
    return [
      { kind: 'put-setting', value: seedSetting(topicIdSeedOf(node.reader)), expected: null },
      { kind: 'begin-anew', id: clusterId, node: nodeId },
    ];
  const { voters } = node.status();
  // The id of a single node is random already.
  return firstCommands({
    clusterId: voters.length === 1 ? clusterId : drawClusterId(clusterId),
    clusterName: 'robustmq',
    tokenHash: hashOfToken(settings.metadata.token),
    firstVoters: voters.length,
    self: { id: nodeId, uuid, ...node.self },
    legacy,
    streamDefaults,
    machine: machineOf(settings, voters.length),
  });
}

/** The founder takes the other nodes to be like itself. A node without a journal says nothing about those that have one. */
function machineOf({ roles, runtime, journal, data_path }: Settings, nodes: number): FirstMachine | undefined {
  if (!roles.includes('journal')) return undefined;
  const lanes = Math.min(journal.groups, runtime.shards * nodes);
  const diskBytes = freeBytesOf(data_path);
  return {
    writers: { shape: shapeOfLanes(journal.groups, lanes), count: lanes },
    space: diskBytes === null ? null : { diskBytes, lanes, segmentBytes: journal.segment_bytes, freeBytesMin: journal.free_space_min },
  };
}

/** A node that began with another `metadata.token`, or a cluster that began without one, can be joined with the present one. */
export function adoptionOfToken(node: MetadataNode, token: string): Command | null {
  const cluster = node.reader.get('cluster', {});
  const tokenHash = hashOfToken(token);
  if (!node.isLeader || cluster === null || tokenHash === '' || tokenHash === cluster.tokenHash) return null;
  const { voters, learners } = node.status();
  if (cluster.tokenHash !== '' && voters.length + learners.length > 1) return null;
  return { kind: 'change-cluster', name: cluster.name, tokenHash, expected: cluster.revision };
}
