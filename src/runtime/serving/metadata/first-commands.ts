import { levelOfVersion } from '../../../base/features.js';
import { SIZE_LIMIT_DEFAULT } from '../../../base/size-limit.js';
import { CATCH_ALL, RETAINED } from '../../../broker/topics/streams/definition.js';
import type { Command } from '../../../metadata/catalogue/commands.js';
import { type StreamWish, TENANT_DEFAULT } from '../../../metadata/catalogue/resources.js';
import { putLevel } from '../../../metadata/feature-level.js';
import { recordFitted } from '../../../metadata/fitted-defaults.js';
import type { StreamDefaults } from '../../../metadata/grpc/ports.js';
import { evenPartitions, fittingBytes, type JournalSpace, type Writers } from '../../core/data-directory/stream-fit.js';
import type { LegacyStreams } from '../../core/migrations/legacy-streams.js';
import { RECORD_DEFAULT_PARTITIONS } from './default-partitions.js';

const CATCH_ALL_ID = 1;
const RETAINED_ID = 2;

/** The machine that the built-in streams are sized for. */
export interface FirstMachine {
  readonly writers: Writers;
  /** Null if the disk could not be measured. */
  readonly space: JournalSpace | null;
}

export interface FirstFacts {
  readonly clusterId: string;
  readonly clusterName: string;
  readonly tokenHash: string;
  readonly firstVoters: number;
  /** The one that writes it is its first member. */
  readonly self: Omit<Command<'register-node'>, 'kind'>;
  readonly legacy: LegacyStreams | null;
  readonly streamDefaults: StreamDefaults;
  /** Without it, the built-in streams get the default number of partitions, and `mqtt` its largest default size. */
  readonly machine?: FirstMachine | undefined;
}

/** What the first leader of a cluster writes: the cluster, and the streams that are always there, with the numbers 1 and 2. */
export function firstCommands({
  clusterId,
  clusterName,
  tokenHash,
  firstVoters,
  self,
  legacy,
  streamDefaults,
  machine,
}: FirstFacts): readonly Command[] {
  const cluster: Command = { kind: 'initialise-cluster', id: clusterId, name: clusterName, tokenHash, firstVoters };
  const member: Command = { kind: 'register-node', ...self };
  if (legacy !== null) {
    const { nextId, nextMemoryId, streams, deleted } = legacy;
    return [cluster, member, { kind: 'import', streamIdNext: nextId, memoryStreamIdNext: nextMemoryId, streams, deleted }];
  }
  const streams = systemStreams(streamDefaults, machine);
  const creations = streams.map((stream): Command => ({ kind: 'create-stream', stream }));
  const fitted = machine === undefined ? [] : [recordFitted(streams)];
  // With further first voters, the level waits for their versions.
  const level = firstVoters === 1 ? [putLevel(levelOfVersion(self.version), 0)] : [];
  return [cluster, member, ...creations, RECORD_DEFAULT_PARTITIONS, ...fitted, ...level];
}

/** The catch-all keeps topics that no stream is bound to; the retained messages stay until they are cleared. */
function systemStreams(defaults: StreamDefaults, machine: FirstMachine | undefined): readonly StreamWish[] {
  const system = { ...defaults, tenant: TENANT_DEFAULT, takesQos0: false, origin: 'system' } as const;
  const { settings } = defaults;
  const partitionsOf = (id: number): number => (machine ? evenPartitions(id, defaults.partitions, machine.writers) : defaults.partitions);
  const partitions = partitionsOf(CATCH_ALL_ID);
  const bytes = machine?.space ? Math.min(SIZE_LIMIT_DEFAULT, fittingBytes(partitions, machine.space)) : SIZE_LIMIT_DEFAULT;
  return [
    { ...system, name: CATCH_ALL, partitions, settings: { ...settings, retention: { ...settings.retention, bytes }, tombstoneMs: 0 } },
    {
      ...system,
      name: RETAINED,
      partitions: partitionsOf(RETAINED_ID),
      settings: { ...settings, retention: { timeMs: 0, bytes: 0, records: 0 }, isCompacted: true },
    },
  ];
}
