import { DROP } from '../../../telemetry/metrics/drops.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { buildPublish } from '../../../wire/frame/build-frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { isDelayedTopic, parseDelayed } from '../delayed/delayed-topic.js';
import { originFor } from '../intake/frame-checks.js';
import { intakeOn } from '../intake/ports.js';
import { mayLeave, noteDenied } from './rights.js';
import type { Will } from './will.js';

/** The will goes to the session's home with its next change (homes/home-wills.ts). The caller removes it from the row in the same turn. */
export function publishWill(context: ShardContext, session: Session, will: Will): void {
  const frame = session.holding === null ? null : frameOfWill(context, session, will);
  if (frame === null) return;
  const topic = (isDelayedTopic(will.topic) ? parseDelayed(will.topic)?.topic : undefined) ?? will.topic;
  const origin = originFor(intakeOn(context).optionsOf(session.tenant, topic), session);
  context.holder.unsavedOf(session)?.wills.push(origin === null ? frame : Buffer.concat([frame, origin]));
}

/** Whether the rules allow the will now. A denied one is counted and audited. */
export function admitWill(context: ShardContext, session: Session, will: Will): boolean {
  if (mayLeave(context, session, will)) return true;
  context.counts[DROP.publisherDenied] += 1;
  noteDenied(context, session, 'will', will.topic);
  return false;
}

/** Makes the PUBLISH of MQTT 5, and counts it. @returns null if the rules forbid the will by now. */
export function frameOfWill(context: ShardContext, session: Session, will: Will): Uint8Array | null {
  if (!admitWill(context, session, will)) return null;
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
  return frame;
}
