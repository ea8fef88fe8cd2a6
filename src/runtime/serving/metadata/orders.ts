import type { JournalShape } from '../../../journal/placement.js';
import type { Command, CommandOutcome } from '../../../metadata/catalogue/commands.js';
import type { MqttCall, StreamDefaults } from '../../../metadata/grpc/ports.js';
import type { NodeStatus } from '../../../metadata/node-status.js';
import type { EncryptionStatus } from '../../../metadata/ports.js';
import type { RequestFailure } from '../../../metadata/requests.js';
import type { NodeIdentity } from '../../../metadata/store/identity.js';
import type { Settings } from '../../../settings/schema.js';
import type { ClusterQuestion } from '../../cluster/formation/ports.js';
import type { WitnessedChange } from '../../core/audit/audited-changes.js';
import type { LegacyStreams } from '../../core/migrations/legacy-streams.js';
import type { Fault } from '../../core/threads/fault.js';
import type { ThreadNotice } from '../../core/threads/worker.js';
import type { PeerFiles } from '../../core/tls/read-material.js';

/*
  What main and the metadata thread tell each other, in order, by the worker's message port.

    main                                        raft
      hand-over ------------------------------->  opens, finds or founds its cluster
      <------------------------------- full       the whole catalogue, encoded: at the start, and after a snapshot of a leader
      <------------------------------- delta      every change from then on, in order
      propose, ask (ticket) ------------------->
      <------------------------- outcome, answer  (ticket)
      <----------------------------- mqtt-call    (ticket) what gRPC asks about MQTT
      mqtt-word (ticket), tls ----------------->
      <------------------------------- confirm    (ticket) a change over gRPC waits until it is in force
      confirmed (ticket) ---------------------->
*/

export interface MetadataHandOver {
  readonly settings: Settings;
  readonly version: string;
  /** Memory of ThreadCells, for the log level. */
  readonly cells: SharedArrayBuffer;
  /** Groups and lanes of the journal in this data directory, for the catalogue. Null: there is none. */
  readonly shape: JournalShape | null;
  /** There were records in this data directory before this start. */
  readonly hasJournal: boolean;
  /** Streams of a data directory that had no catalogue yet. */
  readonly legacy: LegacyStreams | null;
  readonly streamDefaults: StreamDefaults;
  /** The checked files of `grpc.tls`. The first thread starts before they are read, and reads them itself. */
  readonly peerFiles?: PeerFiles;
  /** The encryption keys that have left the settings. The main thread keeps them, so that they outlive a restart of this thread. */
  readonly formerKeys?: readonly string[];
}

/** The catalogue at one revision, without the records of the cluster and its nodes. */
export interface CatalogueSnapshot {
  readonly clusterId: string;
  readonly revision: number;
  readonly chunks: readonly Uint8Array[];
}

export type MetadataOrder =
  | { readonly kind: 'propose'; readonly ticket: number; readonly commands: readonly Command[]; readonly deadlineMs: number }
  | { readonly kind: 'ask'; readonly ticket: number; readonly question: ClusterQuestion }
  /** The `answer` is a CatalogueSnapshot. A linearizable one has everything that the cluster has committed, and needs a leader. */
  | { readonly kind: 'snapshot'; readonly ticket: number; readonly isLinearizable: boolean }
  /** To `mqtt-call`. */
  | { readonly kind: 'mqtt-word'; readonly ticket: number; readonly word: MqttWord }
  /** The response to `confirm`. */
  | { readonly kind: 'confirmed'; readonly ticket: number }
  /** Certificates of the gRPC port, for connections that begin from now on. */
  | { readonly kind: 'tls'; readonly files: PeerFiles }
  /** The value of `encryption.key` after a reload, and the keys that have left it. */
  | { readonly kind: 'encryption-key'; readonly key: string; readonly formerKeys: readonly string[] }
  /** Answered by `full`. */
  | { readonly kind: 'want-full' }
  | { readonly kind: 'stop' };

/** What main says to a call of robustmq.v1.Mqtt. */
export type MqttWord =
  | { readonly kind: 'answered'; readonly response: Uint8Array }
  | { readonly kind: 'refused'; readonly fault: Fault }
  /** An internal error; main's log has it too. */
  | { readonly kind: 'failed'; readonly what: string };

export type ProposeAnswer = { readonly kind: 'applied'; readonly outcomes: readonly CommandOutcome[] } | RequestFailure;

export type MetadataNotice =
  /**
   * Main passes `chunks` and `bytes` on to the other threads. It takes `withSecrets` for itself, which is null if there is no difference.
   * The first chunk is a view of shared memory, so it must be posted as it is, and not copied.
   */
  | {
      readonly kind: 'full';
      readonly chunks: readonly Uint8Array[];
      readonly withSecrets: readonly Uint8Array[] | null;
      readonly isConfirmed: boolean;
    }
  | { readonly kind: 'delta'; readonly bytes: Uint8Array; readonly withSecrets: Uint8Array | null }
  /** The gRPC port is open; 0: it is disabled. */
  | { readonly kind: 'serving'; readonly identity: NodeIdentity; readonly port: number }
  | { readonly kind: 'outcome'; readonly ticket: number; readonly answer: ProposeAnswer }
  | { readonly kind: 'answer'; readonly ticket: number; readonly body: object }
  | { readonly kind: 'refusal'; readonly ticket: number; readonly fault: Fault }
  /** Changes that came by gRPC, for the audit log. */
  | { readonly kind: 'changed'; readonly changes: readonly WitnessedChange[] }
  | { readonly kind: 'mqtt-call'; readonly ticket: number; readonly call: MqttCall }
  /** Asks the main thread to respond when all earlier deltas are in force. */
  | { readonly kind: 'confirm'; readonly ticket: number }
  | { readonly kind: 'status'; readonly status: NodeStatus }
  | { readonly kind: 'encryption'; readonly status: EncryptionStatus }
  /** The node cannot go on; its process ends. */
  | { readonly kind: 'fatal'; readonly fault: Fault }
  | ThreadNotice;
