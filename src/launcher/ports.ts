import type { BackupProgress, BackupRestoreReport, BackupRestoreRequest, SavedBackupReport, SaveRequest } from '../admin/backup-report.js';
import type { NodeQuestion } from '../admin/questions/question.js';
import type { RestoreReport, RestoreRequest } from '../admin/restore-report.js';
import type { BrokerError } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import type { SettingsThread } from '../settings/live-settings.js';
import type { Settings } from '../settings/schema.js';
import type { SettingOrigins } from '../settings/setting-rows.js';

/*
  What the launcher sees of a started node. `runtime/main/node.ts` makes one; `main.ts` brings the two together.
*/

export interface RunningListener {
  /** Set for a second port of the named listener, whose settings it has. */
  readonly secondPortOf?: string | undefined;
  /** `mqtt.tcp`, as in the settings. */
  readonly name: string;
  /** As a client would write it: `mqtt://127.0.0.1:1883`, `ws://127.0.0.1:8083/mqtt`. */
  readonly url: string;
  readonly host: string;
  /** The real one, also where the settings say 0. */
  readonly port: number;
}

/** Certificates and keys of TLS listeners. */
export interface RunningCertificates {
  /** Reads those again whose files changed. Where something is wrong with them, the old ones stay. */
  reload(): Promise<readonly { readonly listener: string; readonly fault: BrokerError | null }[]>;
  /** Of the authority that clients can be told to trust; empty: every listener has a certificate of its own. */
  readonly authorityPath: string;
}

export interface RunningNode {
  readonly listeners: readonly RunningListener[];
  readonly shardCount: number;
  readonly transportKind: 'native' | 'node';
  readonly webSocketEngine: string;
  readonly tlsEngine: string;
  /** host:port of the control plane; empty: it is disabled. */
  readonly grpcAddress: string;
  readonly certificates: RunningCertificates;
  /** host:port of metrics, health and API over HTTP; empty: it is disabled. */
  readonly httpAddress: string;
  /** The address of RabbitMQ's management API; empty or absent if the port is not open. */
  readonly managementUrl?: string;
  /** Where the dashboard is, for people to open; empty: nowhere. While there is no operator it signs in, once. */
  dashboardUrl(): string;
  /** Whether the listener admits clients without credentials now. Absent on a node that has only the role meta. */
  takesAnonymous?(listener: string): boolean;
  connections(): number;
  /** Plain data; see control-wire.ts. Rejects with BrokerError. */
  query(question: NodeQuestion): Promise<object>;
  /** The bytes of a backup. A node that has only the role meta cannot make one. */
  backup?(order: string | null): AsyncIterable<Uint8Array>;
  /**
   * Takes over settings that differ from those in force in what a running node can take over alone.
   * @param threads that have to hear of them. @throws BrokerError if something cannot be had: then all stays as it was.
   */
  takeSettings(settings: Settings, threads: ReadonlySet<SettingsThread>): Promise<void>;
  /** Checks the connectors of the settings against the catalogue, and changes nothing. @throws BrokerError RMQ-1002. */
  checkConnectors?(settings: Settings): Promise<void>;
  /** Who looks at the settings sees where they are from. Called once. */
  onAskOrigins(read: () => SettingOrigins): void;
  /** For the audit log: settings were read again, by whom, and what that did. Plain data. */
  noteReload(by: string, outcome: object): void;
  /** Plain data for `status -o json`. */
  status(): object;
  /** Stops accepting, tells clients, flushes and closes. Idempotent. */
  stop(): Promise<void>;
  /** Called once when the node cannot go on. Set by the launcher. */
  onFatal: (error: unknown) => void;
}

/** Sends to a Unix socket without blocking. @returns null, or the reason for the failure, such as `EAGAIN`. */
export type SendDatagram = (address: string, text: string) => string | null;

export type StartNode = (settings: Settings, log: Logger) => Promise<RunningNode>;

/** Fills an empty data directory from the remote store. `runtime/operations/restore/restore-from-store.ts` does it. It rejects with a BrokerError. */
export type RestoreFromStore = (settings: Settings, request: RestoreRequest) => Promise<RestoreReport>;

/** Fills an empty data directory from a backup. `runtime/operations/restore/restore-backup.ts` does it. It rejects with a BrokerError. */
export type RestoreBackup = (settings: Settings, request: BackupRestoreRequest, onProgress: BackupProgress) => Promise<BackupRestoreReport>;

/** Stores and verifies a backup. `runtime/operations/backup/save-backup.ts` does it. It needs the settings only for an object store. */
export type SaveBackup = (settings: () => Settings, request: SaveRequest) => Promise<SavedBackupReport>;

/** What `robust-ctl journal verify` and `repair` do with the files of a stopped broker. `runtime/core/data-directory/journal-check.ts` does it. */
export interface CheckJournal {
  /** Throws RMQ-1018. */
  lanesOnDisk(dataPath: string): string[];
  /** With `repairs` what is damaged is set aside. Rejects with RMQ-1018. */
  checkLane(dataPath: string, lane: string, repairs: boolean): Promise<LaneCheck>;
}

export interface LaneCheck {
  readonly lane: string;
  readonly segments: number;
  readonly sealed: number;
  readonly entries: number;
  readonly bytes: number;
  readonly findings: readonly { readonly kind: string; readonly file: string; readonly what: string; readonly isDamage: boolean }[];
  /** Files that were set aside, and their new names. */
  readonly renamed: readonly (readonly [from: string, to: string])[];
}

/**
 * What is wrong with the files, the data directory and the ports that settings name, by setting. `runtime/main/settings-check.ts` looks.
 * @param running pid of the broker that has the data directory; null: none runs.
 * @param needsJoinToken that broker is in a cluster with other nodes, and the settings have no `metadata.token`.
 */
export type CheckWorld = (
  settings: Settings,
  running: number | null,
  needsJoinToken: boolean,
) => Promise<readonly (readonly [path: string, what: string, severity?: 'warning' | 'note'])[]>;
