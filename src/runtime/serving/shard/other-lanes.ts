import type { RequestKind } from '../../../broker/core/peers/ports.js';
import type { ShardCore } from '../../../broker/core/shard-core.js';
import type { JournalTiering } from '../../../journal/tiering/journal-tiering.js';

/** The request is the number of lanes that the sender knows. */
const HAS_GATHERED: RequestKind<number, boolean> = { name: 'has-gathered', whenLeadEnds: 'unknown' };

/** Lets the lanes of a split ask each other about the direct objects that they share. */
export function connectOtherLanes(tiering: JournalTiering, { peers }: ShardCore): void {
  peers.serve(HAS_GATHERED, (laneCount, call) => call.answer(tiering.hasGathered(call.log.id, laneCount)));
  tiering.otherLanes = {
    askGathered: (group, laneCount, done) => peers.ask(HAS_GATHERED, group, laneCount, (answer) => done(answer === true)),
  };
}
