import { assert } from '../../../base/assert.js';
import type { GroupLog } from '../../../journal/ports.js';
import { HISTOGRAM } from '../../../telemetry/metrics/histogram.js';
import { PUBLISH_QOS_MASK } from '../../../wire/frame/constants.js';
import type { ShardContext } from '../context.js';
import { mayRefuse } from '../cursors/received-ids.js';
import {
  PUSH_FRONT,
  PUSH_SEQUENCE,
  RUN_COUNT,
  RUN_LENGTH,
  RUN_OFFSET,
  RUN_PUBLISHER_HASH,
  RUN_WORDS,
  setLong,
  versionAt,
} from '../messages/run-rows.js';
import { OWN_FRONT } from '../ports.js';
import type { Plan } from '../routes/ports.js';
import { APPENDED, type Appended } from './appended.js';
import { drop, settleRun } from './settle.js';
import { forwardBesidePlan, forwardRows, isLeftToQueues, spread } from './spread.js';
import {
  IS_ANSWERED,
  IS_EARLY,
  IS_LATE,
  IS_ONCE,
  type PagePart,
  WAITS_FOR_COMMIT,
  WAITS_FOR_RETAINED,
  WAITS_FOR_SHARDS,
  type WaitingPage,
} from './waiting-runs.js';

/* Delivers and answers the runs of waiting-runs.ts when their commits end. */

/** Some groups have made the commit durable: their runs are delivered and acknowledged, in order. */
export function onCommitted(context: ShardContext, commit: number): void {
  const { deliveries } = context;
  const { waiting } = context.publishes;
  const pages = takeParts(context, 'durable', (part) => part.commit <= commit && part.commit <= part.log.durableCommit);
  deliveries.open();
  for (const page of pages) deliverPage(context, page);
  deliveries.close();
  // A publisher that has its acknowledgement may send a message that must not overtake these.
  context.runLinks.closeBatches?.();
  context.flow.answerWaits.onPushed(pages);
  for (const page of pages) endCommit(context, page, (part) => part.state === 'durable', APPENDED.durable);
  waiting.releaseFinished();
  const latencyMs = context.observers.commitTimes.take(commit);
  if (latencyMs >= 0) context.metrics.observe(HISTOGRAM.publishLatency, latencyMs);
}

/**
 * The group has been reopened, so its runs that still wait were never stored.
 * @returns a function that refuses them. They are marked first, because the group's new roles may append more.
 */
export function takeLostRuns(context: ShardContext, log: GroupLog, why: 'full' | 'failed'): () => void {
  const pages = takeParts(context, 'lost', (part) => part.log === log);
  const outcome = why === 'full' ? APPENDED.full : APPENDED.failed;
  return () => {
    for (const page of pages) endCommit(context, page, (part) => part.state === 'lost' && part.log === log, outcome);
    context.publishes.waiting.releaseFinished();
  };
}

/** Moves the waiting parts that are meant into a state. @returns their pages. */
function takeParts(
  { publishes: { waiting } }: ShardContext,
  state: 'durable' | 'lost',
  isMeant: (part: PagePart) => boolean,
): WaitingPage[] {
  const pages: WaitingPage[] = [];
  for (const page of waiting.pages) {
    let hasAny = false;
    for (const part of page.parts) {
      if (part.state !== 'waiting' || !isMeant(part)) continue;
      part.state = state;
      hasAny = true;
    }
    if (hasAny) pages.push(page);
  }
  return pages;
}

/** Delivers the durable rows of a page. Consecutive rows with the same plan travel in one piece. */
function deliverPage(context: ShardContext, page: WaitingPage): void {
  const { rows, parts, partOf, states } = page;
  const { words } = rows;
  const hasTaps = context.observers.live?.hasTaps === true;
  let open: Plan | null = null;
  let first = 0;
  for (let row = 0; row < page.size; row += 1) {
    const at = row * RUN_WORDS;
    const part = parts[partOf[row]];
    const { batch } = part;
    const plan = part.state === 'durable' && part.tenant !== null ? planOf(context, page, row) : null;
    const sequence = plan === null || batch === null ? 0 : batch.baseSequence + words[at + PUSH_SEQUENCE];
    let isBatched = plan !== null && batch !== null && (states[row] & IS_LATE) === 0 && !hasTaps;
    if (plan !== null && plan.shared.length > 0) isBatched &&= hasQos(page, at) && isLeftToQueues(part.group, sequence, plan);
    if (open !== null && (plan !== open || !isBatched)) {
      deliverRows(context, page, open, first, row);
      open = null;
    }
    if (plan === null) continue;
    setLong(words, at + PUSH_SEQUENCE, sequence);
    if (!isBatched) {
      deliverAlone(context, page, row, plan);
      continue;
    }
    if (open === null) first = row;
    open = plan;
    if (plan.queues.length > 0 && hasQos(page, at))
      for (const queue of plan.queues) {
        queue.note(part.group, sequence, words[at + RUN_COUNT], words[at + RUN_PUBLISHER_HASH]);
        queue.noteFrames(part.group, sequence, words[at + RUN_COUNT], rows.bytes, words[at + RUN_OFFSET], versionAt(words, at));
      }
  }
  if (open !== null) deliverRows(context, page, open, first, page.size);
}

function deliverRows(context: ShardContext, page: WaitingPage, plan: Plan, first: number, end: number): void {
  forwardRows(context, page, plan, first, end);
  context.gathering.addRows(plan, page.rows, first * RUN_WORDS, end * RUN_WORDS, context.peers.self);
}

function hasQos({ rows }: WaitingPage, at: number): boolean {
  return (rows.bytes[rows.words[at + RUN_OFFSET]] & PUBLISH_QOS_MASK) !== 0;
}

/** The plan of a row, as the subscriptions are now. */
export function planOf({ plans }: ShardContext, page: WaitingPage, row: number): Plan {
  const known = page.plans[row];
  if (known !== null && page.planVersion === plans.version) return known;
  const { tenant } = page.parts[page.partOf[row]];
  assert(tenant !== null, 'a row with frames has a tenant');
  return plans.ofFrame(tenant, page.rows.bytes, page.rows.words[row * RUN_WORDS + RUN_OFFSET]);
}

/** Delivers a row that needs a decision of its own, such as the choice of a member, or that an operator may be watching. */
function deliverAlone(context: ShardContext, page: WaitingPage, row: number, plan: Plan): void {
  const { batch, tenant } = page.parts[page.partOf[row]];
  const { run, routes } = context;
  assert(tenant !== null, 'a row with frames has a tenant');
  page.rows.load(row * RUN_WORDS, run);
  // The topic has left this log group, which is not told of its newer subscriptions.
  if (routes.isEnabled && batch !== null && (page.states[row] & IS_LATE) !== 0)
    forwardBesidePlan(context, null, tenant, plan, routes.unlogged.fronts);
  spread(context, run.connection < 0 ? null : (page.receipts[row]?.connection ?? null), tenant, plan);
}

/** Answers the rows of the parts that are meant. */
function endCommit(context: ShardContext, page: WaitingPage, isMeant: (part: PagePart) => boolean, outcome: Appended): void {
  const { parts, partOf, states, size } = page;
  const meant = parts.map(isMeant);
  for (const [index, part] of parts.entries()) if (meant[index]) part.state = 'over';
  for (let row = 0; row < size; row += 1) {
    if (!meant[partOf[row]]) continue;
    if (outcome !== APPENDED.durable) {
      page.outcomes[row] = outcome;
      if ((states[row] & IS_EARLY) === 0 && !mayRefuse(context, states[row] & IS_ONCE)) states[row] |= IS_ANSWERED;
    }
    endWait(context, page, row, WAITS_FOR_COMMIT);
  }
}

/** Ends one wait of a row, and answers it if it waits for nothing else. @param wait 0 only answers a row that is early. */
export function endWait(context: ShardContext, page: WaitingPage, row: number, wait: number): void {
  const state = page.states[row] & ~wait;
  const waits = state & (WAITS_FOR_COMMIT | WAITS_FOR_RETAINED | WAITS_FOR_SHARDS);
  const isDue = (state & IS_ANSWERED) === 0 && (waits === 0 || (waits === WAITS_FOR_COMMIT && (state & IS_EARLY) !== 0));
  const receipt = page.receipts[row];
  page.states[row] = isDue ? state | IS_ANSWERED : state;
  if (isDue) answer(context, page, row);
  if (waits !== 0) return;
  page.receipts[row] = null;
  page.unfinished -= 1;
  if (receipt !== null && (state & IS_EARLY) !== 0) drop(context, receipt);
}

function answer(context: ShardContext, page: WaitingPage, row: number): void {
  const { words } = page.rows;
  const at = row * RUN_WORDS;
  const outcome = page.outcomes[row] as Appended;
  const receipt = page.receipts[row];
  if (receipt !== null) settleRun(context, receipt, outcome, words[at + RUN_OFFSET], words[at + RUN_LENGTH], words[at + RUN_COUNT]);
  else if (words[at + PUSH_FRONT] !== OWN_FRONT) {
    const mayBeUnheard = versionAt(words, at) === 5 && context.routes.isEnabled && outcome === APPENDED.durable;
    const isUnheard =
      mayBeUnheard && (page.states[row] & IS_LATE) === 0 && planOf(context, page, row).isUnheardIn(page.parts[page.partOf[row]]);
    context.runLinks.answerAppend(words[at + PUSH_FRONT], page.tickets[row], isUnheard ? APPENDED.unheard : outcome);
  }
}
