import type { MessagePort } from 'node:worker_threads';
import type { GrpcTlsSettings } from '../../../settings/metadata-schema.js';
import type { Fault } from '../../core/threads/fault.js';
import type { ThreadNotice } from '../../core/threads/worker.js';
import type { PeerFiles } from '../../core/tls/read-material.js';
import type { ClusterPlan } from '../formation/ports.js';

/* What the main thread and the hub thread tell each other. Packets do not go this way: see ports.ts. */

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
  /** If the port is taken, the hub listens on a free one instead. */
  readonly givesWay: boolean;
}

export interface HubHandOver {
  readonly plan: ClusterPlan;
  readonly listen: ListenAddress;
  readonly token: string;
  /** The paths of the certificates. The thread reads them if it gets no `peerFiles`. */
  readonly tls: GrpcTlsSettings;
  /** The certificates that the main thread has checked. */
  readonly peerFiles?: PeerFiles | undefined;
  /** Memory of ThreadCells, for the log level. */
  readonly cells: SharedArrayBuffer;
  /** One 32-bit counter. It outlives the thread, so that a replacement never repeats a session number. */
  readonly sessionCounter: SharedArrayBuffer;
}

export type HubOrder =
  | { readonly kind: 'plan'; readonly plan: ClusterPlan }
  | { readonly kind: 'port'; readonly thread: number; readonly port: MessagePort }
  | { readonly kind: 'tls'; readonly files: PeerFiles }
  | { readonly kind: 'stop' };

export type HubReport =
  | { readonly kind: 'listening'; readonly port: number }
  /** Sent every few seconds. */
  | { readonly kind: 'alive' }
  /** The port or the certificates cannot be used. The thread exits. */
  | { readonly kind: 'fatal'; readonly fault: Fault }
  | ThreadNotice;
