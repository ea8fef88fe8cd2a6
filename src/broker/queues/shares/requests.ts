import type { RequestKind } from '../../core/peers/ports.js';
import type { ProgressReport, ProgressVerdict } from '../leases/progress.js';
import type { AcknowledgementBatch, Acquired, AcquireLimits, ShareFault, ShareName, ShareProgress, ShareSettings } from './ports.js';

/* These requests cross between nodes. */

export interface SurveyRequest {
  /** A survey ends the wait of the previous one with this id from the same front. */
  readonly readerId: number;
  readonly names: readonly ShareName[];
  readonly needsRefresh: boolean;
  /** The longest wait for a record. */
  readonly waitMs: number;
}

export interface Survey {
  /** The number of records that can be acquired in each partition. */
  readonly ready: readonly (number | ShareFault)[];
  /** An estimate of their size. */
  readonly bytes: number;
  readonly lockMs: number | null;
}

export interface HolderRequest {
  readonly name: ShareName;
  /** See holders.ts. */
  readonly holder: number;
}

export interface AcknowledgeRequest extends HolderRequest {
  readonly batches: readonly AcknowledgementBatch[];
  /** An earlier leader may have applied the batches. */
  readonly isRepeated: boolean;
}

export interface ReleaseRequest extends HolderRequest {
  /** `member` releases all records of the member. `undelivered` takes back one acquisition, whose deliveries do not count. */
  readonly scope: 'member' | 'undelivered';
}

export interface HomeVerdict {
  readonly verdict: ProgressVerdict;
  /** Null if the share group does not exist. */
  readonly settings: ShareSettings | null;
}

function kindOf<Request, Answer>(name: string, whenLeadEnds: 'ask-again' | 'unknown'): RequestKind<Request, Answer> {
  return { name, whenLeadEnds, failsWhenDown: true };
}

export const SURVEY_SHARES: RequestKind<SurveyRequest, Survey> = kindOf('share-survey', 'unknown');
export const ACQUIRE_SHARE: RequestKind<HolderRequest & AcquireLimits, Acquired | ShareFault | null> = kindOf('share-acquire', 'unknown');
/** A number in the response means success, and is the lock duration. */
export const ACKNOWLEDGE_SHARE: RequestKind<AcknowledgeRequest, number | ShareFault | null> = kindOf('share-acknowledge', 'unknown');
export const RELEASE_SHARE: RequestKind<ReleaseRequest, true | null> = kindOf('share-release', 'ask-again');
export const INSPECT_SHARE: RequestKind<ShareName, ShareProgress | null> = kindOf('share-inspect', 'ask-again');
export const REPORT_SHARE: RequestKind<ProgressReport, HomeVerdict> = kindOf('share-progress', 'ask-again');
