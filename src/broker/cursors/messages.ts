import type { GroupId } from '../../journal/ports.js';
import { isBusy } from '../../storage/ports.js';
import type { ShardContext } from '../context.js';
import type { ShardId } from '../model.js';
import type { QueueMessage } from '../ports.js';
import { onReplayed } from '../replay/replay.js';
import { onReplay, onReplayEnd } from '../replay/serve-replay.js';
import { relocateFilters } from '../sessions/follow.js';
import { onJoined } from '../shared/membership.js';
import { onGiven } from '../shared/on-given.js';
import { onCountWaiting, onWaiting, onWeighed, ownerAnswered } from './backlog.js';
import { onPulled } from './on-pulled.js';
import { pull } from './pull.js';
import { onForgetSession, serveReleases } from './received-ids.js';
import { FETCH_RECORDS, onFetch, onPull } from './serve-pull.js';
import { onSurvey } from './serve-survey.js';
import { onWeighWaiting } from './weigh.js';

/*
  Between a session that outlives its connection and the owners of logs:

    pull               -> pulled                    what the indexes of its filters have
    count-waiting      -> waiting                   how much that is
    weigh-waiting      -> weighed                   exactly
    survey             -> surveyed                  about how much that is, for many sessions
    replay             -> replayed                  what the log has for a filter, from a place on
    forget-session                                  it has ended
*/
export function onQueueMessage(context: ShardContext, from: ShardId, message: QueueMessage): void {
  switch (message.kind) {
    case 'request':
    case 'front-request':
    case 'response':
    case 'runs-dropped':
      context.peers.onMessage(from, message);
      return;
    case 'pull':
      if (context.runLinks.isFull(from)) context.unserved.push(() => onQueueMessage(context, from, message));
      else serveWhenReadable(context, () => onPull(context, from, message));
      return;
    case 'count-waiting':
      serveWhenReadable(context, () => onCountWaiting(context, from, message));
      return;
    case 'waiting':
      onWaiting(context, from, message);
      return;
    case 'survey':
      serveWhenReadable(context, () => onSurvey(context, from, message));
      return;
    case 'surveyed':
      context.survey.onSurveyed(context, message);
      return;
    case 'weigh-waiting':
      onWeighWaiting(context, from, message);
      return;
    case 'weighed':
      onWeighed(context, from, message);
      return;
    case 'pulled':
      onPulled(context, from, message);
      return;
    case 'replay':
      onReplay(context, from, message);
      return;
    case 'replayed':
      onReplayed(context, message);
      return;
    case 'replay-end':
      onReplayEnd(context, from, message.ticket);
      return;
    case 'protocol':
      context.protocolPeers.get(message.protocol)?.onMessage(from, message.body);
      return;
    case 'shared-joined':
      onJoined(context, message.ticket);
      return;
    case 'shared-given':
      onGiven(context, message);
      return;
    case 'forget-session':
      onForgetSession(context, message.session);
      return;
  }
}

/** Registers the requests that sessions send to the groups that they read. */
export function serveSessions(context: ShardContext): void {
  serveReleases(context.peers, context.leadership);
  context.peers.onPushesDropped((groups) => onRunsDropped(context, groups));
  context.peers.serve(FETCH_RECORDS, (sequences, call) => serveWhenReadable(context, () => onFetch(context, sequences, call)));
}

/** If the log cannot be read now, the next tick tries again. */
function serveWhenReadable(context: ShardContext, serve: () => void): void {
  try {
    serve();
  } catch (error) {
    if (!isBusy(error)) throw error;
    context.pullAnswer.clear();
    context.unserved.push(() => serveWhenReadable(context, serve));
  }
}

/** Questions that the log could not be read for. */
export function serveAgain(context: ShardContext): void {
  for (const serve of context.unserved.splice(0)) serve();
}

/** Sessions pull what they were not pushed. */
function onRunsDropped(context: ShardContext, groups: readonly GroupId[]): void {
  for (const session of context.sessions.values()) {
    const { durable } = session;
    if (durable === null) continue;
    for (const cursor of durable.cursors.values()) {
      if (!groups.includes(cursor.group)) continue;
      durable.isLive = false;
      cursor.isLive = false;
    }
    pull(context, session);
  }
}

/** An owner of logs was replaced: what it was asked, its successor is asked; what it may not have pushed is pulled. */
export function onLogOwnerReplaced(context: ShardContext, owner: ShardId): void {
  context.survey.onOwnerReplaced(context, owner);
  for (const session of context.sessions.values()) {
    const { durable } = session;
    if (durable === null) continue;
    const ticket = durable.pulls.get(owner);
    if (ticket !== undefined) context.pulls.delete(ticket);
    durable.pulls.delete(owner);
    for (const [group, cursor] of durable.cursors) {
      if (cursor.owner !== owner) continue;
      durable.isLive = false;
      cursor.isLive = false;
      if (context.journal.isVolatile(group)) durable.forgetGroup(group);
    }
    ownerAnswered(context, session, durable, owner);
    pull(context, session);
    session.drain();
  }
  relocateFilters(context);
}
