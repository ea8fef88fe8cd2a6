import type { MessagePort } from 'node:worker_threads';
import { homeOf } from '../../../broker/core/leadership/ports.js';
import { BufferGarbage } from '../../core/threads/buffer-garbage.js';
import { onPacked, postPacked } from '../../core/threads/gateway-wire.js';
import { bridgeHostOf } from './bridge-host.js';
import type { ShardParts } from './parts.js';
import type { Turns } from './turns.js';

/** A page is read or received, joined and packed on this thread. */
const ANSWER_COPIES = 3;

/** Passes the requests of a connector thread to the broker, each in a turn of its own. */
export function serveConnectorThread(parts: ShardParts, turns: Turns, port: MessagePort): void {
  const garbage = new BufferGarbage(ANSWER_COPIES);
  onPacked(port, ([ticket, kind, request]) => {
    const answer = (body: unknown): void => garbage.onReceived(postPacked(port, [ticket, kind, body]));
    // Both threads run the same build, so the request has the type of its kind.
    if (kind === 'hosts') answer((request as string[]).map((id) => runsHere(parts, id)));
    else turns.run(() => parts.connectors[kind](request as never, answer));
  });
}

/** A connector moves with the lead of its home, as a bridge does. */
function runsHere({ directory, engine }: ShardParts, id: string): boolean | null {
  if (directory === null) return true;
  if (engine.context.unavailable !== null) return false;
  const host = bridgeHostOf(directory, homeOf(engine.context.journal, id));
  return host === null ? null : host === directory.plan.self;
}
