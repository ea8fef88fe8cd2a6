import { DROP_REASONS } from '../../../telemetry/metrics/drops.js';
import { KEEP_ALIVE_GRACE } from '../clients/keep-alive.js';
import type { Excess } from '../cursors/forecast.js';
import { isLatest } from '../names/topic-syntax.js';
import { type AbsenceAsk, absenceSentences, rivalSentences } from './absence-findings.js';
import type { ExplainedSession, MatchingSubscription, RefusedFilter } from './explain.js';
import type { RefusedTopic } from './refused-topics.js';
import { counted, secondsText, timeText } from './sentences.js';
import type { DropFacts, SharedDropFacts } from './session-drops.js';

/*
  What an explanation comes to, in sentences: first what keeps every message of the topic from the client, then what may keep some of them.
  A verdict `no` means that nothing published to the topic now reaches it, now or later.
*/

export interface Findings {
  readonly verdict: 'yes' | 'partly' | 'later' | 'no';
  readonly sentences: readonly string[];
}

export interface FindingsAsk extends AbsenceAsk {
  readonly clientId: string;
  readonly topic: string;
  readonly session: ExplainedSession | null;
  readonly rewritten: string | null;
  /** Where messages of the topic are stored; null: nowhere. */
  readonly log: { readonly stream: string; readonly partition: number } | null;
  readonly isRetained: boolean;
  /** Members of a shared subscription, on all shards. */
  readonly membersOf: (filter: string) => number;
  /** The drops of the shared subscriptions that match. */
  readonly sharedDrops: readonly SharedDropFacts[];
  /** The recent refusals of publishes to the topic. */
  readonly refused?: RefusedTopic | null;
  readonly now: number;
}

/** A client that has messages in flight for so long and acknowledges none has a fault. */
const SILENT_MS = 3000;
/** A sign of life may come that much later than promised. */
const LATE_MS = 2000;

export function findingsOf(ask: FindingsAsk): Findings {
  const { clientId, topic: asked, session, rewritten, log, isRetained, membersOf, now } = ask;
  if (rewritten === '') return { verdict: 'no', sentences: [`A topic rewrite rule refuses publishes to "${asked}".`] };
  const topic = rewritten ?? asked;
  const renamed = rewritten === null ? [] : [`A publish to "${asked}" becomes one to "${topic}" by a topic rewrite rule.`];
  const absence = absenceSentences(ask);
  if (session === null) {
    const none = `No client "${clientId}" is connected over any protocol, and it has no session, so no messages are queued for it.`;
    return { verdict: 'no', sentences: [...renamed, ...absence, none] };
  }
  const { matching, refused } = session;
  const rivals = rivalSentences(ask, now);
  const entry = session.state === 'connected' ? rivals : absence;
  if (matching.length === 0) {
    return { verdict: 'no', sentences: [...renamed, ...refused.map(refusedSentence), mismatchSentence(session, topic), ...entry] };
  }
  const matches = matching.map(matchSentence);
  if (!session.mayReceive) {
    const caveat = session.isLoginUnknown === true ? ['Rules for its address or in its token are not known while it is offline.'] : [];
    return {
      verdict: 'no',
      sentences: [...renamed, ...matches, `Access rules withhold the messages from it: ${session.rule}.`, ...caveat],
    };
  }
  const qosMax = Math.max(...matching.map(({ qos }) => qos));
  const state = session.state === 'connected' ? connectedFindings(session, qosMax, now) : awayFindings(session, qosMax, log);
  const some = [
    ...matching.flatMap((subscription) => partSentences(subscription, membersOf)),
    ...lossSentences(session),
    ...(ask.refused ? [refusalSentence(ask.refused)] : []),
    ...ask.sharedDrops.map((drops) => dropSentence(`The shared subscription "${drops.filter}"`, drops)),
  ];
  const isPart = some.length > 0 || rivals.length > 0;
  const verdict = state.verdict === 'yes' && isPart ? 'partly' : state.verdict;
  const past = isRetained ? matching.flatMap(retainedSentences) : [];
  return { verdict, sentences: [...renamed, ...matches, ...state.sentences, ...entry, ...some, ...past] };
}

function connectedFindings(session: ExplainedSession, qosMax: number, now: number): Findings {
  const { isCongested, outputBytes, room, inFlight, queued, silentSinceMs, idleMs, keepAliveMs } = session;
  const isSilent = silentSinceMs !== null && now - silentSinceMs >= SILENT_MS;
  const sentences: string[] = [];
  if (isCongested)
    sentences.push(
      `It reads too slowly: ${counted(outputBytes, 'byte')} wait for its socket. Until it has caught up, QoS 0 is dropped, and QoS 1 and 2 wait.`,
    );
  if (isSilent)
    sentences.push(
      `It receives messages and acknowledges none: ${counted(inFlight, 'message')} ${inFlight === 1 ? 'is' : 'are'} unacknowledged, for ${secondsText(now - silentSinceMs)} (since ${timeText(silentSinceMs)}). The client is stuck, or still processing one of them.`,
    );
  if (keepAliveMs > 0 && idleMs > keepAliveMs + LATE_MS)
    sentences.push(
      `Nothing came from it for ${secondsText(idleMs)}, though its keep-alive is ${secondsText(keepAliveMs)}: the client is stuck, or its network is down. It will be disconnected in ${secondsText(keepAliveMs * KEEP_ALIVE_GRACE - idleMs)}.`,
    );
  if (qosMax > 0 && room === 0)
    sentences.push(`The limit of unacknowledged messages is reached (${inFlight}): QoS 1 and 2 wait until it acknowledges some.`);
  if (queued > 0) sentences.push(`${counted(queued, 'message')} wait for it in memory.`);
  if (sentences.length === 0) return { verdict: 'yes', sentences: ['It is connected, and nothing delays its messages.'] };
  const waits = qosMax > 0 && (isCongested || room === 0 || queued > 0);
  return { verdict: waits ? 'later' : 'partly', sentences: ['It is connected.', ...sentences] };
}

function awayFindings(session: ExplainedSession, qosMax: number, log: FindingsAsk['log']): Findings {
  const { endsAtMs, isDurable, matching, place } = session;
  const until = endsAtMs === null ? 'does not expire' : `expires at ${timeText(endsAtMs)}`;
  const away = session.state === 'away' ? `It is offline; its session ${until}.` : 'It is connecting right now.';
  if (qosMax === 0)
    return { verdict: 'no', sentences: [away, 'Its subscription was granted QoS 0: no messages are kept while it is offline.'] };
  const sentences = [away, 'QoS 1 and 2 messages are kept for it, QoS 0 messages are not.'];
  if (!isDurable || log === null) sentences.push('They wait in memory, up to mqtt.queue_messages_max, and are lost when the broker stops.');
  else sentences.push(`They are stored in stream ${log.stream}, partition ${log.partition}.`);
  if (place !== null)
    sentences.push(
      `It has received everything there before sequence number ${place.next}; ${counted(place.taken, 'later message')} ${place.taken === 1 ? 'was' : 'were'} sent and not acknowledged.`,
    );
  if (matching.every(({ group }) => group !== '')) sentences.push('Other members of the shared subscription get them while it is offline.');
  return { verdict: 'later', sentences };
}

function mismatchSentence({ subscriptions, filters }: ExplainedSession, topic: string): string {
  if (subscriptions === 0) return 'It has no subscription.';
  const named = filters.map((filter) => `"${filter}"`).join(', ') + (subscriptions > filters.length ? ' and others' : '');
  return subscriptions === 1
    ? `Its subscription does not match "${topic}": it has ${named}.`
    : `None of its ${subscriptions} subscriptions matches "${topic}": it has ${named}.`;
}

function matchSentence({ filter, qos }: MatchingSubscription): string {
  return `Its subscription "${filter}" with QoS ${qos} matches.`;
}

function refusedSentence({ name, why, lastAtMs, isAllowedNow, rule }: RefusedFilter): string {
  const asked = `It subscribed to "${name}" at ${timeText(lastAtMs)}, and that was refused`;
  if (why === 'invalid') return `${asked}: the filter is not valid here.`;
  if (why === 'limit') return `${asked}: a limit is reached, or another client has subscribed to the filter exclusively.`;
  return isAllowedNow ? `${asked} by the rules. The rules allow it now, but it has to subscribe again.` : `${asked} by the rules: ${rule}.`;
}

/** What an option keeps from it. */
function partSentences({ filter, group, noLocal }: MatchingSubscription, membersOf: FindingsAsk['membersOf']): string[] {
  const sentences: string[] = [];
  const members = group === '' ? 0 : membersOf(filter);
  if (members > 1) sentences.push(`"${filter}" is shared by ${members} clients: each message goes to one member of the group "${group}".`);
  if (isLatest(filter)) sentences.push(`While the client is behind, "${filter}" gives it only the newest message of each topic.`);
  else if (noLocal) sentences.push(`"${filter}" has No Local: what the client publishes itself does not come back to it.`);
  return sentences;
}

/** Of a topic that has a retained message. */
function retainedSentences({ filter, retainHandling }: MatchingSubscription): string[] {
  if (retainHandling === 0) return [];
  const when = retainHandling === 1 ? 'is sent only when the subscription is new' : 'is never sent to it';
  return [`"${filter}" has Retain Handling ${retainHandling}: the retained message ${when}.`];
}

function dropSentence(subject: string, { count, sentence, lastAtMs, settings }: DropFacts): string {
  const cure = settings.length === 0 ? '' : ` See ${settings.join(', ')}.`;
  return `${subject} lost ${counted(count, 'message')}, the last at ${new Date(lastAtMs).toISOString()}: ${sentence}.${cure}`;
}

export function excessSentence({ messages, limit, limitValue, dropsOldest }: Excess): string {
  const which = `${limit === 'bytes' ? 'about ' : ''}${counted(messages, dropsOldest ? 'older message' : 'newer message')}`;
  return `Its queue is over the limit of ${counted(limitValue, limit === 'bytes' ? 'byte' : 'message')} (mqtt.queue_${limit}_max): ${which} will not arrive.`;
}

function refusalSentence({ clientId, why, count, lastAtMs }: RefusedTopic): string {
  const last = `the last from "${clientId}" at ${timeText(lastAtMs)}`;
  return `The broker has refused ${counted(count, 'message')} to this topic, ${last}: ${DROP_REASONS[why].sentence}.`;
}

function lossSentences({ drops, uncounted = 0, excess }: ExplainedSession): string[] {
  const lost = drops.map((facts) => dropSentence('It', facts));
  if (uncounted > 0) lost.push(`${counted(uncounted, 'message')} were deleted from the log by retention before it could receive them.`);
  if (excess) lost.push(excessSentence(excess));
  return lost;
}
