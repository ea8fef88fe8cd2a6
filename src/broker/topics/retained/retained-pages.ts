import { askAll } from '../../../base/ask-all.js';
import type { GroupId } from '../../../journal/ports.js';
import { LARGE_BYTES } from '../../../wire/frame/large-frames.js';
import type { RetainedPlace, StoredMessage } from '../../core/model.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { ShardContext } from '../context.js';
import type { OnLoaded } from '../large/large-loads.js';
import type { RetainedPage } from './retained-messages.js';

interface PageRequest {
  readonly filter: string;
  readonly place: RetainedPlace;
  /** Asks for large messages as references. */
  readonly takesReferences?: boolean;
}

/** The revision changes whenever the topic gets another message. */
type Reference = readonly [topic: string, revision: string];

interface PageAnswer extends RetainedPage {
  readonly large?: readonly Reference[];
}

const READ_PAGE: RequestKind<PageRequest, PageAnswer> = { name: 'retained-page', whenLeadEnds: 'ask-again', failsWhenDown: true };
/** Large loads limit their requests, so they can wait for a lane that is down. */
const READ_LARGE: typeof READ_PAGE = { ...READ_PAGE, failsWhenDown: false };

export function serveRetainedPages({ peers, broker, clock }: ShardContext): void {
  // The store gives all readers the same frame of a large message, and never changes it.
  const revisions = new WeakMap<Uint8Array, string>();
  let revisionLast = 0;
  const referenceOf = ({ topic, frame }: StoredMessage): Reference => {
    revisionLast += 1;
    const revision = revisions.get(frame) ?? `${peers.self}.${clock.nowMs()}.${revisionLast}`;
    revisions.set(frame, revision);
    return [topic, revision];
  };
  const answerOf = ({ filter, place, takesReferences }: PageRequest): PageAnswer => {
    const { messages, next } = broker.retained.page(filter, place);
    const large = takesReferences === true ? messages.filter(isLarge).map(referenceOf) : [];
    return large.length === 0 ? { messages, next } : { messages: messages.filter((message) => !isLarge(message)), next, large };
  };
  peers.serve(READ_PAGE, (request, call) => broker.retained.whenLoaded(() => call.answer(answerOf(request))));
}

function isLarge({ frame }: StoredMessage): boolean {
  return frame.length >= LARGE_BYTES;
}

/** Reads a further page of retained messages, wherever its group is led. `done` may be called within. */
export function readRetainedPage(context: ShardContext, filter: string, place: RetainedPlace, done: (page: RetainedPage) => void): void {
  const { group } = place;
  context.peers.ask(READ_PAGE, group, { filter, place, takesReferences: !context.peers.isLedHere(group) }, (page) => {
    if (page?.large === undefined) {
      done(page ?? { messages: [], next: place });
      return;
    }
    const messages = [...page.messages];
    const load = ([topic, revision]: Reference, settle: () => void): void => {
      const fetch = (loaded: OnLoaded): void => fetchRetained(context, group, topic, loaded);
      context.largeLoads.get(`retained ${revision} ${topic}`, group, fetch, (message) => {
        if (message !== null) messages.push(message);
        settle();
      });
    };
    askAll(page.large, load, () => done({ messages, next: page.next }));
  });
}

/** The message may have been replaced since its reference was made. The subscriber then gets the newer one, as from a later page. */
function fetchRetained(context: ShardContext, group: GroupId, topic: string, done: OnLoaded): void {
  context.peers.ask(READ_LARGE, group, { filter: topic, place: { group, epoch: 0, node: 0 } }, (page) => {
    if (page === null) context.later(() => fetchRetained(context, group, topic, done));
    else done(page.messages.at(0) ?? null);
  });
}
