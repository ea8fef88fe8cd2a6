import { DROP } from '../../telemetry/metrics/drops.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import { buildPublish } from '../../wire/frame/build-frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { mayLeave } from './rights.js';
import type { Will } from './will.js';

/** The will goes to the session's home with its next change (homes/home-wills.ts). The caller removes it from the row in the same turn. */
export function publishWill(context: ShardContext, session: Session, will: Will): void {
  if (session.holding === null) return;
  if (!mayLeave(context, session, will)) {
    context.counts[DROP.publisherDenied] += 1;
    return;
  }
  const frame = buildPublish({
    version: 5,
    topic: new TextEncoder().encode(will.topic),
    qos: will.qos,
    isRetained: will.retain,
    isDuplicate: false,
    packetId: will.qos > 0 ? 1 : 0,
    properties: will.properties,
    payload: will.payload,
  });
  context.counts[COUNT.willsPublished] += 1;
  context.holder.unsavedOf(session)?.wills.push(frame);
}
