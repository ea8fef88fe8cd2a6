import { murmur2 } from '../../../base/murmur2.js';
import { frameLength, topicOfFrame } from '../../../wire/frame/frame.js';
import { decodePublishProperties, PublishView } from '../../../wire/frame/frame-view.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { Delivery } from '../messages/stored-run.js';
import { NOT_LOGGED } from '../ports.js';
import { groupOfPlace, isShared, shareOf } from '../shared/places.js';
import type { RestoredFlight } from './durable-session.js';
import { AWAITS_PUBACK } from './outbound.js';

/** The bytes of copied messages in one progress row, which is written whole with each change. */
const COPIES_BYTES_MAX = 256 * 1024;
/** A longer retained message is stored as a reference, because a whole fleet may be receiving it. */
const RETAINED_COPY_BYTES_MAX = 4096;
/** A fingerprint covers this much of each end of a payload. */
const FINGERPRINT_BYTES = 1024;

const view = new PublishView();

/**
 * QoS 1 deliveries are stored only while the client is offline. They go into the row that every disconnection writes anyway. Copies are the
 * exception: without them, a crash would either lose the QoS 1 copy of a record or repeat its QoS 2 copy.
 */
export function storesQos1(session: Session): boolean {
  return session.slot < 0;
}

/** Packs the deliveries in flight for the session's progress row. @returns null if there are none, or `flightsToStore` must list them. */
export function packFlights(session: Session): Uint8Array | null {
  const { outbound } = session;
  if (outbound === null || outbound.inFlight === 0) return null;
  return outbound.pack(storesQos1(session));
}

/** Lists the deliveries in flight for the session's progress row, in the order in which they were sent. */
export function flightsToStore(context: ShardContext, session: Session): RestoredFlight[] {
  const { outbound } = session;
  const flights: RestoredFlight[] = [];
  if (outbound === null || outbound.inFlight === 0) return flights;
  let roomBytes = COPIES_BYTES_MAX;
  for (const { packetId, state, delivery, offset, group: place, sequence } of outbound.list(storesQos1(session))) {
    if (state === AWAITS_PUBACK && isShared(place)) continue; // Its queue delivers it again.
    const group = groupOfPlace(place);
    if (place >= 0 && !context.journal.isVolatile(group)) {
      const shared = isShared(place) ? session.shares?.at(shareOf(place))?.key : undefined;
      const flight = { packetId, state, group, sequence };
      if (delivery?.isCopy === true) flights.push({ ...flight, copy: { retain: delivery.retain, identifiers: delivery.identifiers } });
      else flights.push(shared === undefined ? flight : { ...flight, shared });
    } else {
      const message = delivery === null ? null : messageToStore(session, delivery, offset, roomBytes);
      if (message !== null && 'frame' in message) roomBytes -= message.frame.length;
      flights.push({ packetId, state, group: NOT_LOGGED, sequence: 0, message });
    }
  }
  return flights;
}

function messageToStore(session: Session, delivery: Delivery, offset: number, roomBytes: number): Required<RestoredFlight>['message'] {
  const { run, retain, identifiers } = delivery;
  const { bytes, version, expiresAtMs } = run;
  const frame = bytes.subarray(offset, offset + frameLength(bytes, offset));
  const isRetained = session.retainedDelivery?.hasRun(run) === true;
  const copyBytesMax = isRetained ? Math.min(roomBytes, RETAINED_COPY_BYTES_MAX) : roomBytes;
  if (frame.length <= copyBytesMax) return { frame, version, expiresAtMs, retain, identifiers };
  return retain === 1 ? { topic: topicOfFrame(frame, 0), fingerprint: fingerprintOf(frame, version), identifiers } : null;
}

/**
 * Tells a retained message from its successors by the length and both ends of its payload. Hashing all of a large payload for each session
 * would stall the shard. If a successor has the same fingerprint, the resumed delivery carries that newer message.
 */
export function fingerprintOf(frame: Uint8Array, version: 4 | 5): number {
  decodePublishProperties(frame, 0, frame.length, version, view);
  const payload = frame.subarray(view.payloadOffset);
  const head = murmur2(payload.subarray(0, FINGERPRINT_BYTES));
  return Math.imul(head, 31) ^ murmur2(payload.subarray(-FINGERPRINT_BYTES)) ^ payload.length;
}
