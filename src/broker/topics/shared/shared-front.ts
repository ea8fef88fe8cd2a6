import type { GroupRequests } from '../../core/peers/ports.js';
import type { Session } from '../clients/session.js';
import { DoneLines } from './done-lines.js';
import { type IsKeptFrom, MemberChoice } from './member-choice.js';
import type { Share } from './shares.js';

/** The members of shared subscriptions whose sessions this front holds. */
export class SharedFront {
  /** By the number under which the owners of queues know them. */
  readonly members: Map<number, { readonly session: Session; readonly share: Share }> = new Map();
  /** The members whose windows are being divided among the owners (member-windows.ts). */
  readonly busyMembers: Set<number> = new Set();
  readonly memberChoice: MemberChoice;
  readonly doneLines: DoneLines;
  #memberLast = 0;

  constructor(peers: GroupRequests, isKeptFrom: IsKeptFrom) {
    this.memberChoice = new MemberChoice(isKeptFrom);
    this.doneLines = new DoneLines(peers);
  }

  takeMemberNumber(): number {
    this.#memberLast += 1;
    return this.#memberLast;
  }
}
