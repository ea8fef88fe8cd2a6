import { isBusy } from '../../storage/ports.js';
import type { ShardContext } from '../context.js';
import type { Call, RequestKind } from '../peers/ports.js';
import { countWaiting } from './backlog.js';
import { PullAnswer } from './pull-answer.js';
import { RecordTimes } from './record-times.js';
import { COUNT_WAITING, FETCH_RECORDS, PULL, SURVEY, WEIGH_WAITING } from './requests.js';
import { readExactly, readPulled } from './serve-pull.js';
import { surveyLogs } from './serve-survey.js';
import { onWeighWaiting } from './weigh.js';

/** Answers the requests of persistent sessions (requests.ts) from the groups that this shard leads. */
export class CursorServer {
  readonly #context: ShardContext;
  readonly #answer = new PullAnswer();
  /** Requests that wait for the next tick, because the process has no descriptor left or the link back is full. */
  readonly #unserved: (() => void)[] = [];

  constructor(context: ShardContext) {
    this.#context = context;
    const { peers, runLinks } = context;
    const times = new RecordTimes();
    this.#serve(PULL, (request, call) => (runLinks.isFull(call.from) ? null : readPulled(context, call, this.#answer, request)));
    this.#serve(FETCH_RECORDS, (sequences, { log }) => readExactly(context, this.#answer, log, sequences));
    this.#serve(COUNT_WAITING, (request, call) => countWaiting(call, request));
    this.#serve(SURVEY, (sessions, call) => surveyLogs(context, call, times, sessions));
    peers.serve(WEIGH_WAITING, (request, call) => onWeighWaiting(context, request, call));
  }

  onTick(): void {
    for (const serve of this.#unserved.splice(0)) serve();
  }

  /** @param read returns null, or throws StoreError busy, if the request has to wait. */
  #serve<Request, Answer>(kind: RequestKind<Request, Answer>, read: (request: Request, call: Call<Answer>) => Answer | null): void {
    const take = (request: Request, call: Call<Answer>): void => {
      if (!call.isOpen) return;
      let answer: Answer | null = null;
      try {
        answer = read(request, call);
      } catch (error) {
        if (!isBusy(error)) throw error;
        this.#answer.clear();
      }
      if (answer === null) this.#unserved.push(() => take(request, call));
      else call.answer(answer);
    };
    this.#context.peers.serve(kind, take);
  }
}
