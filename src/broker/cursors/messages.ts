import type { ShardContext } from '../context.js';
import type { ShardId } from '../model.js';
import type { QueueMessage } from '../ports.js';
import { onJoined } from '../shared/membership.js';
import { onGiven } from '../shared/on-given.js';
import { pullAfterGaps } from './push-gaps.js';
import { onForgetSession, serveReleases } from './received-ids.js';

/*
  Between a session that outlives its connection and the owners of logs:

    forget-session     it has ended
*/
export function onQueueMessage(context: ShardContext, from: ShardId, message: QueueMessage): void {
  switch (message.kind) {
    case 'request':
    case 'front-request':
    case 'response':
    case 'runs-dropped':
      context.peers.onMessage(from, message);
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
  pullAfterGaps(context);
}
