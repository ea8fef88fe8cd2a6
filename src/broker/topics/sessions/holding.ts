import type { GroupId } from '../../../journal/ports.js';
import type { Hold, Outgoing } from '../homes/requests.js';

/** The fields of a session's row that a connection sets, apart from its will and its time. */
export interface RowTerms {
  readonly owner: string | null;
  readonly isOwnerStored: boolean;
  readonly isSuperuser: boolean;
  readonly version: 4 | 5;
  readonly expirySeconds: number;
}

/** What a front has not saved yet of a session, apart from its rows. */
export interface Unsaved {
  /** The row of a session that ends with its connection, and is stored only for its will. */
  transientRow: Uint8Array | null;
  readonly wills: Uint8Array[];
  readonly messages: Outgoing[];
  /** Called when the next change is committed. */
  readonly waiters: (() => void)[];
}

/** The right of this front to one session, from the home's grant until the session ends or leaves. */
export class Holding<Session> implements Hold {
  readonly key: string;
  readonly epoch: number;
  readonly home: GroupId;
  /** Null until the protocol has made it. */
  session: Session | null = null;
  /** The home has rows of the session, or has been sent some. */
  hasRows: boolean;
  /** The home has confirmed a row of this holding. */
  wasStored = false;
  /** The home has known this holding since the report with this number began (hold-reports.ts). */
  reportNumber: number;
  serial = 0;
  /** The number of changes that the home has not answered. */
  saving = 0;
  /** A change waits for the answer to the one before it. */
  isDeferred = false;
  /** The filters that have changed since the home got a long row of this holding (row-changes.ts). Null if it has got none. */
  amendedFilters: Set<string> | null = null;
  /** The terms in the last row of this holding. Null unless that row is of a connected client without a will (late-departures.ts). */
  connectedTerms: RowTerms | null = null;
  /** Null for most sessions most of the time. */
  unsaved: Unsaved | null = null;

  constructor({ key, epoch }: Hold, home: GroupId, hasRows: boolean, reportNumber: number) {
    this.key = key;
    this.epoch = epoch;
    this.home = home;
    this.hasRows = hasRows;
    this.reportNumber = reportNumber;
  }

  openUnsaved(): Unsaved {
    this.unsaved ??= { transientRow: null, wills: [], messages: [], waiters: [] };
    return this.unsaved;
  }
}
