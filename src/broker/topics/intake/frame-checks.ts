import { isEventTopic, type StreamIntake } from '../../../base/stream-intake.js';
import type { GroupLog } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { topicOfFrame } from '../../../wire/frame/frame.js';
import { decodePublishProperties, PublishView } from '../../../wire/frame/frame-view.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { encodeOrigin } from '../messages/origin.js';
import { DivertedWriter, divertedFrame } from './diverted-records.js';
import { intakeOn } from './ports.js';

/* Applies the options of a stream to single PUBLISH frames. */

const view = new PublishView();

/** An empty retained message deletes the retained message of its topic, so it passes like a tombstone. */
export function faultOfFrame(context: ShardContext, intake: StreamIntake, frame: Uint8Array, version: 4 | 5): string | null {
  if (intake.binding === null) return null;
  decodePublishProperties(frame, 0, frame.length, version, view);
  return view.isRetained && view.payloadLength === 0 ? null : intakeOn(context).faultOf(intake, frame.subarray(view.payloadOffset));
}

/** MQTT 3 cannot refuse a message. Its client would send it again after every disconnect, so it is diverted and acknowledged. */
export function isRefusable({ binding }: StreamIntake, version: 4 | 5, qos: number): boolean {
  return binding?.action === 'refuse' && (version === 5 || qos === 0);
}

/** Only the broker publishes to a topic whose client events are stored. */
export function isForgedEvent({ storesEvents }: StreamIntake, topic: string): boolean {
  return storesEvents && isEventTopic(topic);
}

/** Null unless the stream stores origins. A session that was restored from its rows does not know the address. */
export function originFor(intake: StreamIntake | undefined, { identity, clientId, owner }: Session): Uint8Array | null {
  return intake?.storesOrigin === true ? encodeOrigin(identity ?? { clientId, user: owner ?? '', address: '' }) : null;
}

/** Whether a frame of MQTT 5 that cannot be stored may still go to subscribers. */
export function mayPassUnstored(context: ShardContext, tenant: string, frame: Uint8Array): boolean {
  const topic = topicOfFrame(frame, 0);
  const intake = intakeOn(context).optionsOf(tenant, topic);
  return intake === undefined || (!isForgedEvent(intake, topic) && faultOfFrame(context, intake, frame, 5) === null);
}

/**
 * Checks a will or a delayed message, whose client cannot be refused any more. A bad one is diverted with the open entry of `log`.
 * @returns whether it is to be published.
 */
export function admitInGroup(
  context: ShardContext,
  log: GroupLog,
  intake: StreamIntake,
  frame: Uint8Array,
  origin: Uint8Array | null,
): boolean {
  if (isForgedEvent(intake, topicOfFrame(frame, 0))) {
    context.counts[DROP.reservedTopic] += 1;
    return false;
  }
  const fault = faultOfFrame(context, intake, frame, 5);
  if (fault === null) return true;
  const writer = new DivertedWriter(intake.stream, context.nowMs).add(divertedFrame(frame, 5, origin, fault));
  intakeOn(context).divertFrom(log, intake.tenant, writer.finish());
  return false;
}
