import { unlessBusy } from '../../../storage/ports.js';
import type { Call } from '../../core/peers/ports.js';
import { readLater } from '../../core/read-later.js';
import type { ShardContext } from '../context.js';
import { countWaiting } from './backlog.js';
import { PullAnswer } from './pull-answer.js';
import { RecordTimes } from './record-times.js';
import { COUNT_WAITING, FETCH_DELIVERED, FETCH_IN_FLIGHT, FETCH_RECORDS, PULL, SURVEY, WEIGH_WAITING } from './requests.js';
import { topicFinderOf } from './serve-delivered.js';
import { exactReader, readPulled } from './serve-pull.js';
import { surveyLogs } from './serve-survey.js';
import { onWeighWaiting } from './weigh.js';

/** Answers the requests of persistent sessions (requests.ts) from the groups that this shard leads. */
export function serveCursors(context: ShardContext): void {
  const { peers, runLinks } = context;
  const pulled = new PullAnswer();
  const times = new RecordTimes();
  /** @param read returns null, or throws StoreError busy, if the request has to wait. Then it is called again. */
  const answer = <Answer>(call: Call<Answer>, read: () => Answer | null): void => {
    if (!call.isOpen) return;
    const found = unlessBusy(read, null);
    if (found !== null) call.answer(found);
    else {
      pulled.clear();
      readLater(context, () => answer(call, read));
    }
  };
  peers.serve(PULL, (request, call) =>
    answer(call, () => (runLinks.isFull(call.from) ? null : readPulled(context, call, pulled, request))),
  );
  peers.serve(FETCH_RECORDS, (sequences, call) => answer(call, exactReader(context, call.log, sequences)));
  peers.serve(FETCH_IN_FLIGHT, ({ sequences, takesReferences }, call) =>
    answer(call, exactReader(context, call.log, sequences, { includesExpired: true, takesReferences })),
  );
  peers.serve(FETCH_DELIVERED, (request, call) =>
    answer(call, exactReader(context, call.log, request.sequences, { findTopic: topicFinderOf(context, request) })),
  );
  // The session relies on pushes from a group that is listed as empty, and a full link may drop them.
  peers.serve(COUNT_WAITING, (request, call) =>
    answer(call, () => countWaiting(call, request, request.listsEmpty === true && !runLinks.isFull(call.from))),
  );
  peers.serve(SURVEY, (sessions, call) => answer(call, () => surveyLogs(context, call, times, sessions)));
  peers.serve(WEIGH_WAITING, (request, call) => onWeighWaiting(context, request, call));
}
