import type { GroupId } from '../../journal/ports.js';
import type { ShardContext } from '../context.js';
import type { RequestKind } from '../peers/ports.js';
import { claimAgain } from './claims.js';
import { releaseUnsent } from './membership.js';

/** Asks a home to tell again what its sessions have of the queues of a group. The claims precede the answer. */
const CLAIM_AGAIN: RequestKind<{ readonly group: GroupId }, true> = { name: 'shared-claim-again', whenLeadEnds: 'ask-again' };

/**
 * Opens the queues of each group when its lead begins, and drops them when it ends. A reopened queue has forgotten who holds its messages,
 * and whatever it had settled without a commit. So it gives nothing until every home has claimed the QoS 2 messages of its sessions again.
 * Messages of QoS 1 that members hold are given again.
 */
export function leadQueues(context: ShardContext): void {
  const { broker, peers, leadership } = context;
  peers.serve(CLAIM_AGAIN, ({ group }, call) => {
    // The first home of a shard speaks for all its sessions.
    const answer = (): void => call.answer(true);
    if (!broker.filters.oneOfEachLeader.includes(call.log.id)) {
      answer();
      return;
    }
    releaseUnsent(context, group);
    claimAgain(context, context.ownerOfGroup(group), false, (one) => one === group, answer);
  });
  leadership.add((log) => {
    const onClaimed = broker.queues.beginLead(log);
    // Other groups may still be without their roles, so the homes are asked after this turn.
    if (onClaimed !== null) context.later(() => askHomes(context, log.id, onClaimed));
    return { end: () => broker.queues.endLead(log) };
  });
}

function askHomes({ peers, broker }: ShardContext, group: GroupId, done: () => void): void {
  const { oneOfEachLeader: homes } = broker.filters;
  let open = homes.length;
  for (const home of homes)
    peers.ask(CLAIM_AGAIN, home, { group }, () => {
      open -= 1;
      if (open === 0) done();
    });
}
