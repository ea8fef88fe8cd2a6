import { askAll } from '../../../base/ask-all.js';
import { routingName } from '../../../base/tenant-names.js';
import type { GroupId } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { frameLength } from '../../../wire/frame/frame.js';
import { encodeSubscriptionIdentifiers } from '../../../wire/frame/properties.js';
import type { RetainedPlace } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { keptBytesMaxOf } from '../limits.js';
import { describeRun, storeRun } from '../messages/run-view.js';
import type { Delivery } from '../messages/stored-run.js';
import { dropFor } from '../observe/drop-for.js';
import { NOT_LOGGED } from '../ports.js';
import { readRetainedPage } from '../retained/retained-pages.js';
import type { Plan } from '../routes/ports.js';
import { type Way, wayOf } from '../routes/way.js';
import type { DurableSession, MessageCopy, RestoredFlight, RetainedReference } from '../sessions/durable-session.js';
import { AWAITS_PUBACK, AWAITS_PUBCOMP, type InFlight, Outbound } from '../sessions/outbound.js';
import { fingerprintOf } from '../sessions/stored-flights.js';
import { handedOver, sharedPlace } from '../shared/places.js';
import { answerOf, loadRecord } from './large-records.js';
import { FETCH_IN_FLIGHT, type LargeRecord, type Pulled } from './requests.js';

/** The messages that were found, by packet id. */
type Found = Map<number, Delivery>;

/** The messages that were not found because they have expired. They are counted as that. */
interface Misses {
  expired: number;
}

/**
 * Fetches the messages of the deliveries that an earlier process had in flight, before the first reconnect is answered, so that they go out
 * again with their packet ids. Calls `done` once, also if there are none.
 */
export function fetchFlights(context: ShardContext, session: Session, done: () => void): void {
  const { durable } = session;
  const restored = durable?.restored ?? null;
  if (durable === null || restored === null) {
    done();
    return;
  }
  const found: Found = new Map();
  const misses: Misses = { expired: 0 };
  const unreceived = restored.flights.filter(({ state }) => state !== AWAITS_PUBCOMP);
  askAll(
    [...Map.groupBy(unreceived, ({ group }) => group)],
    ([group, flights], settle) => {
      if (group === NOT_LOGGED) askAll(flights, (flight, next) => fetchUnlogged(context, session, flight, found, next), settle);
      else fetchLogged(context, session, flights, found, misses, settle);
    },
    () => {
      if (durable.restored === restored) restore(context, session, durable, found, misses);
      done();
    },
  );
}

/** Whether a delivery that must be sent again has its message in a lane that is down. */
export function hasUnavailableFlights(context: ShardContext, { durable, tenant }: Session): boolean {
  const isUnavailable = ({ state, group, message = null }: RestoredFlight): boolean => {
    if (state === AWAITS_PUBCOMP) return false;
    if (group !== NOT_LOGGED) return context.peers.isDown(group);
    if (message === null || 'frame' in message) return false;
    return context.peers.isDown(context.publishes.resolveRetained(routingName(tenant, message.topic)).group);
  };
  return durable?.restored?.flights.some(isUnavailable) === true;
}

function qosOfFlight({ state }: RestoredFlight): 1 | 2 {
  return state === AWAITS_PUBACK ? 1 : 2;
}

/** @param flights all belong to one log group. */
function fetchLogged(
  context: ShardContext,
  session: Session,
  flights: readonly RestoredFlight[],
  found: Found,
  misses: Misses,
  done: () => void,
): void {
  const bySequence = Map.groupBy(flights, ({ sequence }) => sequence);
  const sequences = [...bySequence.keys()].sort((a, b) => a - b);
  const load = (record: LargeRecord, settle: () => void): void =>
    loadRecord(context, record, true, (message) => {
      if (message !== null) collect(context, session, bySequence, answerOf(record, message.frame), found, message.receivedAtMs);
      settle();
    });
  const onAnswer = (answer: Pulled | null): void => {
    misses.expired += answer?.expired ?? 0;
    if (answer !== null) collect(context, session, bySequence, answer, found);
    askAll(answer?.large ?? [], load, done);
  };
  const [{ group }] = flights;
  context.peers.ask(FETCH_IN_FLIGHT, group, { sequences, takesReferences: true }, onAnswer);
}

/** @param loadedAtMs see `onPulled`. */
function collect(
  context: ShardContext,
  session: Session,
  bySequence: ReadonlyMap<number, readonly RestoredFlight[]>,
  { frames, sequences, expired }: Pulled,
  found: Found,
  loadedAtMs?: number,
): void {
  dropFor(context, session, DROP.expired, expired);
  const ways = new Map<Plan, Way | null>();
  let offset = 0;
  for (const sequence of new Float64Array(sequences.slice().buffer)) {
    const length = frameLength(frames, offset);
    const plan = context.plans.ofFrame(context.tenantOf(session.tenant), frames, offset);
    if (!ways.has(plan)) {
      const receiver = plan.receiverOf(session);
      ways.set(plan, receiver === null ? null : wayOf(receiver));
    }
    const options = ways.get(plan);
    const run = loadedAtMs === undefined ? storeRun(frames, offset, length, 1, 5, context.nowMs) : describeRun(frames, 1, 5, loadedAtMs);
    const retain = options?.retainAsPublished === 1 ? ((frames[offset] & 1) as 0 | 1) : 0;
    for (const flight of bySequence.get(sequence) ?? []) {
      const log = { group: flight.group, sequences: Float64Array.of(sequence) };
      const own: Delivery = { run, qos: qosOfFlight(flight), retain, identifiers: options?.identifiers ?? null, log };
      if (flight.copy !== undefined) found.set(flight.packetId, { ...own, ...flight.copy, isCopy: true });
      else found.set(flight.packetId, flight.shared === undefined ? own : asShared(session, own, flight.shared));
    }
    offset += length;
  }
}

function fetchUnlogged(context: ShardContext, session: Session, flight: RestoredFlight, found: Found, done: () => void): void {
  const { packetId, message = null } = flight;
  const qos = qosOfFlight(flight);
  const take = (copy: MessageCopy | null): void => {
    if (copy !== null) {
      const { frame, version, expiresAtMs, retain, identifiers } = copy;
      const run = { ...describeRun(frame, 1, version, context.nowMs), expiresAtMs };
      found.set(packetId, { run, qos, retain, identifiers, log: null });
    }
    done();
  };
  if (message === null || 'frame' in message) take(message);
  else fetchRetained(context, session, message, qos, take);
}

/** @param done gets null if the retained message has been replaced or deleted. */
function fetchRetained(
  context: ShardContext,
  session: Session,
  { topic, fingerprint, identifiers }: RetainedReference,
  qos: 1 | 2,
  done: (copy: MessageCopy | null) => void,
): void {
  const routing = routingName(session.tenant, topic);
  const read = (place: RetainedPlace): void =>
    readRetainedPage(context, routing, place, ({ messages, next }) => {
      if (messages.length === 0) {
        if (next === null || session.hasEnded) done(null);
        // If the lane has gone down, the connection has been ended, and the next one fetches the message.
        else if (!context.peers.isDown(place.group)) read(next);
        return;
      }
      const [{ frame, version, expiresAtMs }] = messages;
      const isReplaced = fingerprintOf(frame, version) !== fingerprint;
      // The client is owed the successor, so the new reading of its subscription must not skip this topic.
      if (isReplaced) session.durable?.sentRetained?.takeSkip(frame, qos);
      done(isReplaced ? null : { frame, version, expiresAtMs, retain: 1, identifiers });
    });
  read({ group: context.publishes.resolveRetained(routing).group, epoch: 0, node: 0 });
}

function restore(context: ShardContext, session: Session, durable: DurableSession, found: Found, { expired }: Misses): void {
  const { restored } = durable;
  if (restored === null) return;
  durable.forgetRestored();
  const { flights, nextPacketId } = restored;
  const inFlight: InFlight[] = [];
  const gone: (readonly [place: number, sequence: number])[] = [];
  let missing = 0;
  for (const { packetId, state, group: logGroup, sequence, shared, message } of flights) {
    const delivery = found.get(packetId) ?? null;
    // A retained message that was replaced has a successor.
    if (delivery === null && state !== AWAITS_PUBCOMP && (logGroup !== NOT_LOGGED || shared !== undefined || message === null))
      missing += 1;
    const group = shared === undefined ? logGroup : pastPlace(context, session, shared, logGroup);
    if (group === NOT_LOGGED && delivery?.retain === 1) session.retainedDelivery?.onQueued(delivery.run);
    // A QoS 2 delivery whose message is gone ends with PUBREL. Otherwise the client would ignore the next message with this packet id.
    if (delivery === null && state === AWAITS_PUBACK) gone.push([group, sequence]);
    else inFlight.push({ packetId, state: delivery === null ? AWAITS_PUBCOMP : state, delivery, offset: 0, group, sequence });
  }
  // A QoS 2 copy of the same record settles it with its PUBCOMP.
  const open = new Set(gone.length === 0 ? [] : inFlight.map(({ group, sequence }) => `${group} ${sequence}`));
  for (const [group, sequence] of gone) if (!open.has(`${group} ${sequence}`)) session.settle(group, sequence);
  const lost = Math.max(0, missing - expired);
  dropFor(context, session, DROP.retention, lost);
  durable.noteGap(lost);
  const outbound = new Outbound(context.limits.inflightMax, true, keptBytesMaxOf(context.limits));
  session.useOutbound(outbound);
  outbound.restore(nextPacketId, inFlight);
  if (session.connection !== null) outbound.resize(Math.min(context.limits.inflightMax, session.connection.receiveMaximum));
}

/** A message in flight that came by a shared subscription, as that one asked for it. */
function asShared(session: Session, delivery: Delivery, key: string): Delivery {
  const options = session.shares?.find(key)?.options;
  const retain = options?.retainAsPublished ? ((delivery.run.bytes[0] & 1) as 0 | 1) : 0;
  const identifier = options?.identifier ?? 0;
  return { ...delivery, retain, identifiers: identifier === 0 ? null : encodeSubscriptionIdentifiers([identifier]), log: null };
}

/** Its queue knows that it is the session's. */
function pastPlace(context: ShardContext, session: Session, key: string, group: GroupId): number {
  const shares = session.openShares(context.shared.doneLines);
  return handedOver(sharedPlace(shares.addPast(key), group));
}
