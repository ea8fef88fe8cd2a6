import type { RequestKind } from '../../../broker/core/peers/ports.js';
import type { ShardCore } from '../../../broker/core/shard-core.js';
import type { JournalTiering } from '../../../journal/tiering/journal-tiering.js';
import { faultOfFeature } from '../../../metadata/feature-level.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';

/** The request is the number of lanes that the sender knows. */
const HAS_GATHERED: RequestKind<number, boolean> = { name: 'has-gathered', feature: 'lane-splits', whenLeadEnds: 'unknown' };

/** Lets the lanes of a split ask each other about the direct objects that they share. */
export function connectOtherLanes(tiering: JournalTiering, { peers, features }: ShardCore, catalogue: ThreadCatalogue): void {
  peers.serve(HAS_GATHERED, (laneCount, call) => call.answer(tiering.hasGathered(call.log.id, laneCount)));
  tiering.otherLanes = {
    mayHaveSplit: () => !peers.isClustered || !catalogue.isConfirmed || faultOfFeature(catalogue.reader, 'lane-splits') === null,
    askGathered: (group, laneCount, done) => {
      if (peers.isClustered && !features.has('lane-splits')) done(false);
      else peers.ask(HAS_GATHERED, group, laneCount, (answer) => done(answer === true));
    },
  };
}
