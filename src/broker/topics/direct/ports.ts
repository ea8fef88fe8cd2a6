import type { UploadedBatch } from '../../../journal/direct/ports.js';
import type { GroupLog } from '../../../journal/ports.js';
import type { LogTarget } from '../../core/model.js';

/** A batch of a direct stream between its arrival at the leader and its append. */
export interface HeldBatch {
  /** See `WaitingBatch.close`. */
  close(): Uint8Array;
  /** It is called within a turn. @param uploaded null if the upload has failed. */
  append(uploaded: UploadedBatch | null): void;
}

/**
 * Holds what comes for the direct streams of this shard's log groups while it is uploaded, in the order of each partition. Nothing is judged
 * or appended before that, so other streams and sessions of the same groups never wait for the remote store.
 */
export interface DirectAppends {
  readonly hasRoom: boolean;
  /** Whether an append to the partition has to come here. That stays so after a change of the tier, until the partition's line is empty. */
  concerns(target: LogTarget): boolean;
  /** The batch that is last in the partition's line, unless something follows it. */
  lastOf(target: LogTarget): HeldBatch | null;
  /** Queues the batch for upload. The caller reports its size with `grow`. */
  add(log: GroupLog, target: LogTarget, batch: HeldBatch): void;
  /** The partition's last batch has got these bytes. It may be closed within this call. @param copies how often they are in memory. */
  grow(log: GroupLog, target: LogTarget, bytes: number, copies?: number): void;
  /** Runs `run` behind what the partition holds, or at once if that is nothing. @param bytes the memory that it keeps until then. */
  follow(target: LogTarget, bytes: number, run: () => void): void;
  /** Notes that the partition's last held run is this QoS 2 message of a persistent session. */
  noteMessage(target: LogTarget, session: number, packetId: number): void;
  /** Calls back when no try of the message is held any more, or at once if none is. */
  whenMessagePassed(session: number, packetId: number, done: () => void): void;
  /** Calls back when everything that is held now has been appended or refused. */
  whenPassed(done: () => void): void;
}

export function isDirect(stream: Pick<LogTarget, 'settings'> | null): boolean {
  return stream?.settings.tier?.mode === 'direct';
}
