import { sessionKey } from '../../../base/tenant-names.js';
import { answerWhenCommitted } from '../../core/leadership/ports.js';
import type { PartitionDirectory } from '../../streams/partitions/partition-directory.js';
import { takeReport } from '../leases/progress.js';
import { GroupShares } from './group-shares.js';
import { holderOf } from './holders.js';
import { OpenPoll } from './open-poll.js';
import type {
  AcknowledgementBatch,
  PolledShares,
  ShareFault,
  ShareHomes,
  ShareName,
  SharePoll,
  ShareProgress,
  ShareReader,
  Shares,
} from './ports.js';
import { ACKNOWLEDGE_SHARE, ACQUIRE_SHARE, INSPECT_SHARE, RELEASE_SHARE, REPORT_SHARE, SURVEY_SHARES } from './requests.js';
import { Surveys } from './surveys.js';

/** An acknowledgement is sent again after at most this many changes of leader or link. */
const REPEATS_MAX = 8;

/** Both halves of the port on one shard. Every shard must open it before it starts. */
export class ShardShares implements Shares {
  readonly #directory: PartitionDirectory;

  constructor(directory: PartitionDirectory) {
    const { peers, leadership, extensions } = directory.context;
    this.#directory = directory;
    const groups = leadership.add((log) => new GroupShares(directory, log), 'on-disk');
    const surveys = new Surveys(directory, groups);
    peers.serve(SURVEY_SHARES, (request, call) => surveys.serve(request, call));
    peers.serve(ACQUIRE_SHARE, (request, call) => groups.get(call.log.id)?.acquire(request, call));
    peers.serve(ACKNOWLEDGE_SHARE, (request, call) => groups.get(call.log.id)?.acknowledge(request, call));
    peers.serve(RELEASE_SHARE, (request, call) => groups.get(call.log.id)?.release(request, call));
    peers.serve(INSPECT_SHARE, (name, call) => groups.get(call.log.id)?.inspect(name, call));
    const onTick = (): void => {
      for (const group of groups.values()) group.onTick();
    };
    extensions.push({ onTick, endTurn: () => false });
  }

  serveHomes(homes: ShareHomes): void {
    const { context } = this.#directory;
    context.peers.serve(REPORT_SHARE, (report, call) => {
      const settings = homes.shareSettingsOf(sessionKey(report.address.tenant, report.group));
      const verdict = settings === null ? 'gone' : takeReport(homes.offsets, report, context.nowMs);
      if (verdict === 'current') call.answer({ verdict, settings });
      else answerWhenCommitted(context.leadership, call, { verdict, settings });
    });
  }

  poll(poll: SharePoll, done: (polled: PolledShares) => void): void {
    if (poll.names.length === 0 || poll.recordsMax <= 0 || poll.bytesMax <= 0) done(new Map());
    else new OpenPoll(this.#directory, poll, done).start();
  }

  acknowledge(
    reader: ShareReader,
    name: ShareName,
    batches: readonly AcknowledgementBatch[],
    done: (fault: ShareFault | null) => void,
  ): void {
    const directory = this.#directory;
    const holder = holderOf(reader.memberId, 0);
    const send = (repeats: number): void => {
      const request = { name, holder, batches, isRepeated: repeats > 0 };
      directory.context.peers.ask(ACKNOWLEDGE_SHARE, directory.homeOf(name.address), request, (outcome) => {
        if (typeof outcome === 'number') {
          reader.lockMs = outcome;
          done(null);
        } else if (outcome === null && repeats < REPEATS_MAX) send(repeats + 1);
        else done(outcome ?? 'unavailable');
      });
    };
    send(0);
  }

  release({ memberId }: ShareReader, name: ShareName, done: () => void): void {
    const request = { name, holder: holderOf(memberId, 0), scope: 'member' } as const;
    this.#directory.context.peers.ask(RELEASE_SHARE, this.#directory.homeOf(name.address), request, () => done());
  }

  inspect(name: ShareName, done: (progress: ShareProgress | null) => void): void {
    this.#directory.context.peers.ask(INSPECT_SHARE, this.#directory.homeOf(name.address), name, done);
  }
}
