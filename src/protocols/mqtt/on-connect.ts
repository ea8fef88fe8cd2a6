import { type ConnectFacts, type Identity, visitorIn } from '../../auth/ports.js';
import { assert } from '../../base/assert.js';
import { sessionKey } from '../../base/tenant-names.js';
import { homeOf } from '../../broker/core/leadership/ports.js';
import { topicToAsk } from '../../broker/topics/delayed/delayed-topic.js';
import { SHED } from '../../broker/topics/flow/overload.js';
import { enterByIdentity, enterByOrigin } from '../../broker/topics/gate/connections.js';
import { checkFilter } from '../../broker/topics/names/topic-syntax.js';
import { rewriteWill } from '../../broker/topics/rewrite/rewrite-names.js';
import { connectSession } from '../../broker/topics/sessions/connect.js';
import { chooseTenant, chooseVhost, type MqttTenantChoice } from '../../broker/topics/tenants/tenant-choice.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import { PACKET } from '../../wire/frame/constants.js';
import type { Refusal } from './authenticate.js';
import { authenticate, beginExchange, type Outcome } from './authenticate.js';
import { refuseConnect } from './close.js';
import type { MqttConnection } from './connection.js';
import { REASON } from './constants.js';
import type { MqttContext } from './context.js';
import { type Entrant, MqttEntrance } from './entrance.js';
import { reasonForCause } from './errors.js';
import { redirectionOf, willRefusal } from './offer.js';
import { OutboundAliases } from './outbound-aliases.js';
import type { ConnectPacket } from './packets.js';
import { storesEvents } from './stored-events.js';

/** A held login keeps its CONNECT in memory before the client has proved anything, so longer ones are not held. */
const HELD_CONNECT_BYTES_MAX = 4096;

/*
  CONNECT, MQTT 5.0 §3.1. The connection is `claiming` from here until no other connection has the session any more; what the client
  sent behind its CONNECT is cut only after `admit` (MQTT-3.1.4-6).
*/
export function onConnect(
  context: MqttContext,
  connection: MqttConnection,
  packet: ConnectPacket,
  offset: number,
  packetBytes: number,
): void {
  assert(connection.phase === 'waiting', 'the session switch admits one CONNECT');
  connection.version = packet.version;
  connection.isBridge = packet.isBridge;
  connection.wantsProblemInformation = packet.requestProblemInformation;
  connection.packetBytesMax = packet.packetBytesMax;
  const redirection = redirectionOf(context.limits.offer, context.isDraining);
  if (redirection !== null) {
    refuseConnect(context, connection, redirection.reasonCode, redirection.sentence, redirection.serverReference);
    return;
  }
  const excuse = excuseOf(context);
  if (excuse !== null) {
    refuseConnect(context, connection, excuse.reasonCode, excuse.sentence);
    return;
  }
  connection.receiveMaximum = packet.receiveMaximum;
  connection.will = packet.will;
  const aliases = Math.min(packet.topicAliasMaximum, context.limits.topicAliasMax);
  connection.outboundAliases = aliases > 0 ? new OutboundAliases(aliases) : null;
  const origin = context.shard.access.originOf(connection.id);
  const mayNameVhost = packet.authenticationMethod === null && origin.internal === undefined;
  const choice: MqttTenantChoice | string =
    (mayNameVhost ? chooseVhost(context.shard, packet, origin) : null) ?? chooseTenant(context.shard, packet, origin);
  if (typeof choice === 'string') {
    refuseConnect(context, connection, REASON.notAuthorized, choice);
    return;
  }
  const { tenant, userName, homeTenant = tenant } = choice;
  // A trace has seen the CONNECT already.
  const mayMove = !packet.cleanStart && choice.clientId !== '' && context.tracing === null;
  if (mayMove && context.moves?.maybeMove(connection.id, sessionKey(tenant, choice.clientId), offset, packetBytes) === true) {
    context.counts[COUNT.packetsReceived + PACKET.connect] -= 1; // The other shard counts it.
    connection.phase = 'closing';
    return;
  }
  if (choice.clientId !== '') connection.stranger = { tenant, clientId: choice.clientId, user: userName ?? '', address: origin.address };
  if (storesEvents(context, tenant))
    connection.attempt = { tenant, clientId: choice.clientId, user: userName ?? '', address: origin.address, packet };
  const refusal = refusalOf(context, packet);
  if (refusal !== null) {
    refuseConnect(context, connection, refusal.reasonCode, refusal.sentence);
    return;
  }
  const clientId = choice.clientId === '' ? assignClientId(context, tenant) : choice.clientId;
  // V8 gives an object that begins with a spread and then grows a hidden class of its own, which slows down everybody who reads it.
  const facts: ConnectFacts = Object.assign({ protocol: 'mqtt' as const, password: packet.password }, origin, choice, {
    clientId,
    tenant: homeTenant,
    mayBeHeld: packetBytes <= HELD_CONNECT_BYTES_MAX,
  });
  connection.phase = 'authenticating';
  connection.tenant = context.shard.tenantOf(tenant);
  const excess = enterByOrigin(context.shard, connection, origin);
  if (excess !== null) {
    refuseConnect(context, connection, reasonForCause(excess.cause), excess.sentence);
    return;
  }
  if (isKeptOut(context, connection, facts, userName ?? '')) return;
  const { authenticationMethod: method, authenticationData: data } = packet;
  const onOutcome = (outcome: Outcome): void => {
    if (outcome.identity === null) refuseConnect(context, connection, outcome.refusal.reasonCode, outcome.refusal.sentence);
    // A ban may have been added while the login was held.
    else if (!isKeptOut(context, connection, facts, userName ?? ''))
      enter(context, connection, packet, {
        tenant,
        clientId,
        userName,
        address: origin.address,
        origin,
        identity: homeTenant === tenant ? outcome.identity : visitorIn(tenant, outcome.identity),
        data: outcome.data,
      });
  };
  const { internal } = origin;
  if (internal !== undefined) onOutcome({ identity: { ...internal, clientId }, data: null });
  else if (method === null) authenticate(context, connection, facts, onOutcome);
  else beginExchange(context, connection, facts, method, data, onOutcome);
}

/** Why nobody is let in now; null: clients are. */
function excuseOf(context: MqttContext): Refusal | null {
  const { unavailable } = context.shard;
  if (unavailable !== null) return { reasonCode: REASON.serverUnavailable, sentence: unavailable };
  if (context.shard.flow.overload.level >= SHED.connections) return { reasonCode: REASON.serverBusy, sentence: 'the server is overloaded' };
  if (context.isDraining) return { reasonCode: REASON.serverShuttingDown, sentence: 'the server is shutting down' };
  return null;
}

/** What is wrong with a CONNECT, whoever sent it; null: nothing. */
function refusalOf(context: MqttContext, packet: ConnectPacket): Refusal | null {
  if (packet.clientId === '' && packet.version !== 5 && !packet.cleanStart) {
    return { reasonCode: REASON.clientIdentifierNotValid, sentence: 'an empty client identifier needs a clean session' }; // MQTT-3.1.3-8 of 3.1.1
  }
  if (Buffer.byteLength(packet.clientId) > context.limits.clientIdBytesMax) {
    return { reasonCode: REASON.clientIdentifierNotValid, sentence: 'the client identifier is too long' };
  }
  const ofWill = packet.will === null ? 0 : willRefusal(context.limits.offer, packet.will);
  if (ofWill !== 0) return { reasonCode: ofWill, sentence: 'the will message is not acceptable' };
  if (packet.will !== null && checkFilter(packet.will.topic, context.limits.topicLevelsMax) === 'deep')
    return { reasonCode: REASON.topicNameInvalid, sentence: 'the topic of the will has too many levels' };
  return null;
}

/** Refuses who is banned. */
function isKeptOut(context: MqttContext, connection: MqttConnection, facts: ConnectFacts | Entrant, user: string): boolean {
  const { tenant, clientId, address } = facts;
  const ban = context.shard.gate.refuseIfBanned({ tenant, clientId, user, address });
  if (ban === null) return false;
  refuseConnect(context, connection, REASON.banned, ban.reason === '' ? 'banned' : `banned: ${ban.reason}`);
  return true;
}

/** Refuses a user of another tenant who has no permission in this vhost, or is banned in its own tenant. */
function isVisitRefused(context: MqttContext, connection: MqttConnection, identity: Identity): boolean {
  const { gate } = context.shard;
  const { rights, accessEvents } = context.shard.access;
  if (rights.permissionOf(identity)?.isGranted === true && gate.banOf(identity) === null) return false;
  const { tenant, clientId, user, address } = identity;
  const why = 'the user has no access to the vhost';
  accessEvents.refused({ what: 'vhost', why, tenant, clientId, user, address });
  refuseConnect(context, connection, REASON.notAuthorized, why);
  return true;
}

/** Who it is is known: may it be here? Then the session is claimed. */
function enter(context: MqttContext, connection: MqttConnection, packet: ConnectPacket, entrant: Entrant): void {
  const { identity } = entrant;
  if (identity.user !== (entrant.userName ?? '') && isKeptOut(context, connection, entrant, identity.user)) return;
  if (identity.loggedInAs !== undefined && isVisitRefused(context, connection, identity)) return;
  const tenant = context.shard.tenantOf(identity.tenant);
  const excess = enterByIdentity(context.shard, connection, tenant, identity);
  if (excess !== null) {
    refuseConnect(context, connection, reasonForCause(excess.cause), excess.sentence);
    return;
  }
  const { rewrites } = tenant;
  const will = packet.will === null || rewrites === null ? packet.will : rewriteWill(rewrites, packet.will, identity);
  if (will === null && packet.will !== null) {
    refuseConnect(context, connection, REASON.topicNameInvalid, 'a topic rewrite rule rejects the will topic');
    return;
  }
  const isDenied =
    will !== null && !context.shard.access.rights.compile(identity).mayPublish(topicToAsk(will.topic), will.qos, will.retain);
  connection.will = isDenied ? null : will;
  connection.deniedWill = isDenied ? will : null;
  context.silence.cancel(connection.id);
  connectSession(context.shard, connection, () => new MqttEntrance(context, connection, packet, entrant));
}

/** Draws a client identifier of 96 random bits, preferably one whose session can be stored now. */
function assignClientId(context: MqttContext, tenant: string, triesLeft = 16): string {
  const { peers, journal } = context.shard;
  const word = (): string => context.shard.random.nextU32().toString(16).padStart(8, '0');
  const clientId = `auto-${word()}${word()}${word()}`;
  const isDown = peers.isDown(homeOf(journal, sessionKey(tenant, clientId)));
  return isDown && triesLeft > 0 ? assignClientId(context, tenant, triesLeft - 1) : clientId;
}
