import type { CopyStatus } from '../../../journal/replication/ports.js';
import type { NodeId } from '../../../raft/messages.js';
import type { LaneAnnouncement } from './forms.js';
import type { LaneCopies } from './lane-copies.js';
import type { LaneReport } from './ports.js';

/* What a thread says about the lanes that it leads: announcements go to all threads, and reports to the main threads. */

export function announcementOf(copies: LaneCopies, lane: number, incarnation: number, isClosing: boolean): LaneAnnouncement {
  const lead = copies.replicaOf(lane)?.lead;
  const nodes = (isMeant: (copy: CopyStatus) => boolean): NodeId[] => lead?.followers.copies.filter(isMeant).map(({ node }) => node) ?? [];
  return {
    lane,
    term: lead?.term ?? 0,
    incarnation,
    isClosing,
    voters: nodes(({ isVoter }) => isVoter),
    learners: nodes(({ isVoter }) => !isVoter),
    inSync: nodes((copy) => copy.state === 'in-sync'),
  };
}

export function laneReportsOf(copies: LaneCopies, self: NodeId, isServing: (lane: number) => boolean): LaneReport[] {
  const reports: LaneReport[] = [];
  for (const [lane, { lead, copy }] of copies.replicas()) {
    if (lead === null) continue;
    copy.expireSharers();
    const segments = copy.list();
    reports.push({
      lane,
      leader: self,
      term: lead.term,
      isServing: isServing(lane),
      bytes: segments.reduce((sum, listing) => sum + copy.ownBytesOf(listing), 0),
      openBytes: segments.reduce((sum, { bytes, isSealed }) => sum + (isSealed ? 0 : bytes), copy.store.table.bytesSeen ?? 0),
      writtenBytes: lead.followers.writtenBytes,
      copies: lead.followers.copies,
    });
  }
  return reports;
}
