import { type ConnectFacts, type Identity, type Origin, visitorIn } from '../../auth/ports.js';
import { assert } from '../../base/assert.js';
import { sessionKey } from '../../base/tenant-names.js';
import { homeOf } from '../../broker/core/leadership/ports.js';
import { silenceTicksOf } from '../../broker/topics/clients/keep-alive.js';
import { EXPIRY_NEVER } from '../../broker/topics/clients/session.js';
import { topicToAsk } from '../../broker/topics/delayed/delayed-topic.js';
import { SHED } from '../../broker/topics/flow/overload.js';
import { enterByIdentity, enterByOrigin, mayOpenSession } from '../../broker/topics/gate/connections.js';
import { REFUSED } from '../../broker/topics/homes/ports.js';
import { rewriteWill } from '../../broker/topics/rewrite/rewrite-names.js';
import { attachSession, bringOnline, claimSession, endIfUnwelcome, whenReady } from '../../broker/topics/sessions/attach.js';
import { decodeSessionState, restoreSubscriptions } from '../../broker/topics/sessions/session-state.js';
import { chooseTenant, chooseVhost, type MqttTenantChoice } from '../../broker/topics/tenants/tenant-choice.js';
import type { Refusal } from './authenticate.js';
import { authenticate, beginExchange, type Outcome } from './authenticate.js';
import { type AfterConnack, autoSubscribe } from './auto-subscribe.js';
import { tellConnected } from './client-events.js';
import { closeConnection, refuseConnect } from './close.js';
import type { MqttConnection } from './connection.js';
import { REASON } from './constants.js';
import type { MqttContext } from './context.js';
import { type ConnackProperties, encodeConnack } from './encode.js';
import { reasonForCause } from './errors.js';
import { offerProperties, redirectionOf, willRefusal } from './offer.js';
import { OutboundAliases } from './outbound-aliases.js';
import type { ConnectPacket } from './packets.js';
import { resend } from './resend.js';
import { say } from './say.js';
import { asMqtt, MqttSession } from './session.js';
import { storesEvents } from './stored-events.js';

const NOTHING_MORE = (): void => {};
/** A held login keeps its CONNECT in memory before the client has proved anything, so longer ones are not held. */
const HELD_CONNECT_BYTES_MAX = 4096;

/** Who was let in, and with what last word of an enhanced authentication. */
interface Entrant extends Pick<ConnectFacts, 'tenant' | 'clientId' | 'userName' | 'address'> {
  readonly origin: Origin;
  readonly identity: Identity;
  readonly data: Uint8Array | null;
}

/*
  CONNECT, MQTT 5.0 §3.1. The connection is `claiming` from here until no other connection has the session any more; what the client
  sent behind its CONNECT is cut only after `admit` (MQTT-3.1.4-6).
*/
export function onConnect(context: MqttContext, connection: MqttConnection, packet: ConnectPacket, packetBytes: number): void {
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
  const origin = context.shard.originOf(connection.id);
  const mayNameVhost = packet.authenticationMethod === null && origin.internal === undefined;
  const choice: MqttTenantChoice | string =
    (mayNameVhost ? chooseVhost(context.shard, packet, origin) : null) ?? chooseTenant(context.shard, packet, origin);
  if (typeof choice === 'string') {
    refuseConnect(context, connection, REASON.notAuthorized, choice);
    return;
  }
  const { tenant, userName, homeTenant = tenant } = choice;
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
  if (context.shard.overload.level >= SHED.connections) return { reasonCode: REASON.serverBusy, sentence: 'the server is overloaded' };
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
  const { rights, gate, accessEvents } = context.shard;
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
  const isDenied = will !== null && !context.shard.rights.compile(identity).mayPublish(topicToAsk(will.topic), will.qos, will.retain);
  connection.will = isDenied ? null : will;
  connection.deniedWill = isDenied ? will : null;
  context.silence.cancel(connection.id);
  claimSession(context.shard, connection, sessionKey(entrant.tenant, entrant.clientId), identity, packet.cleanStart, (outcome) => {
    if (outcome === REFUSED) refuseConnect(context, connection, REASON.notAuthorized, 'the session belongs to another user');
    else onClaimed(context, connection, packet, entrant, outcome);
  });
}

/** Draws a client identifier of 96 random bits, preferably one whose session can be stored now. */
function assignClientId(context: MqttContext, tenant: string, triesLeft = 16): string {
  const { peers, journal } = context.shard;
  const word = (): string => context.shard.random.nextU32().toString(16).padStart(8, '0');
  const clientId = `auto-${word()}${word()}${word()}`;
  const isDown = peers.isDown(homeOf(journal, sessionKey(tenant, clientId)));
  return isDown && triesLeft > 0 ? assignClientId(context, tenant, triesLeft - 1) : clientId;
}

/** The session is ours alone: resume it or make a new one, and say so. */
function onClaimed(
  context: MqttContext,
  connection: MqttConnection,
  packet: ConnectPacket,
  entrant: Entrant,
  state: Uint8Array | null,
): void {
  const key = sessionKey(entrant.tenant, entrant.clientId);
  const known = context.shard.sessions.get(key);
  const existing = known === undefined ? null : asMqtt(known);
  assert(existing === null || !packet.cleanStart, 'a clean start ended the earlier session');
  if (existing === null && state !== null) {
    // Subscriptions are known on every shard before the client hears from us.
    const moved = decodeSessionState(context.shard, key, state);
    const session = asMqtt(moved.session);
    attach(context, connection, session, packet, entrant.identity);
    restoreSubscriptions(context.shard, moved, () => {
      welcome(context, connection, session, packet, true, entrant);
    });
    return;
  }
  if (existing === null && !mayOpenSession(context.shard, context.shard.tenantOf(entrant.tenant))) {
    refuseConnect(context, connection, REASON.quotaExceeded, 'the tenant has reached its quota of sessions');
    return;
  }
  const session = existing ?? new MqttSession(key, context);
  attach(context, connection, session, packet, entrant.identity);
  welcome(context, connection, session, packet, existing !== null, entrant);
}

/** Before CONNACK: the session is as it was, and the client has the subscriptions that it gets without asking. */
function welcome(
  context: MqttContext,
  connection: MqttConnection,
  session: MqttSession,
  packet: ConnectPacket,
  isPresent: boolean,
  entrant: Entrant,
): void {
  let then: AfterConnack = NOTHING_MORE;
  const prepare = (done: () => void): void =>
    autoSubscribe(context, session, (more) => {
      then = more;
      done();
    });
  whenReady(context.shard, connection, session, prepare, () => {
    admit(context, connection, session, packet, isPresent, entrant);
    // The check of all connected clients may have run while this one claimed its session.
    if (connection.phase === 'connected') endIfUnwelcome(context.shard, connection, entrant.origin, entrant.identity);
    if (connection.session === session) then?.();
  });
}

function attach(context: MqttContext, connection: MqttConnection, session: MqttSession, packet: ConnectPacket, identity: Identity): void {
  session.version = packet.version === 5 ? 5 : 4;
  // What is limited on its way out is counted one by one.
  session.isSpecial = connection.packetBytesMax > 0 || connection.outboundAliases !== null || connection.meter?.limitsOutput === true;
  connection.receivedBefore = session.received?.count ?? 0;
  attachSession(context.shard, connection, session, identity, grantedExpiry(context, packet));
}

/** Seconds the session outlives its connection. MQTT 3 sessions that are not clean have no expiry of their own: they get the server's. */
function grantedExpiry(context: MqttContext, packet: ConnectPacket): number {
  const maximum = context.limits.sessionExpiryMaxSeconds;
  if (packet.version !== 5) return packet.cleanStart ? 0 : maximum;
  return packet.sessionExpirySeconds === EXPIRY_NEVER ? maximum : Math.min(packet.sessionExpirySeconds, maximum);
}

function admit(
  context: MqttContext,
  connection: MqttConnection,
  session: MqttSession,
  packet: ConnectPacket,
  isPresent: boolean,
  entrant: Entrant,
): void {
  const keepAliveSeconds = grantedKeepAlive(context, packet);
  connection.silenceTicksMax = silenceTicksOf(keepAliveSeconds);
  if (connection.silenceTicksMax > 0) context.silence.schedule(connection.id, context.transport.now() + connection.silenceTicksMax);
  connection.phase = 'connected';
  connection.stranger = null;
  connection.attempt = null;
  session.slot = connection.id;
  context.shard.plans.onSessionChanged(session);
  connection.terms = context.terms; // As CONNACK says them.
  const properties = connackProperties(context, session, packet, keepAliveSeconds, entrant);
  const maxBytes = connection.packetBytesMax;
  const connack = encodeConnack({
    version: connection.version,
    sessionPresent: isPresent,
    reasonCode: REASON.success,
    properties,
    maxBytes,
  });
  if (connack.length === 0) {
    closeConnection(context, connection, false, 'the Maximum Packet Size of the client is too small for CONNACK', REASON.packetTooLarge); // The client takes no packet as long as a CONNACK.
    return;
  }
  say(context, connection, connack);
  context.commands.admit(connection.id, session.version, context.limits.packetBytesMax);
  if (context.log.isEnabled('debug')) {
    const { version } = connection;
    context.log.debug('client.connected', 'client connected', {
      client: session.clientId,
      connection: connection.id,
      version,
      keepAliveSeconds,
      clean: packet.cleanStart,
    });
  }
  context.shard.accessEvents.connected(session.tenant, session.clientId);
  tellConnected(context, connection, session, packet.cleanStart, keepAliveSeconds);
  bringOnline(context.shard, session, isPresent ? () => resend(context, session) : null);
}

function grantedKeepAlive(context: MqttContext, packet: ConnectPacket): number {
  const maximum = context.limits.keepAliveMaxSeconds;
  // Only MQTT 5 clients can be told another keep-alive than theirs (§3.2.2.3.14).
  if (maximum === 0 || packet.version !== 5) return packet.keepAliveSeconds;
  return packet.keepAliveSeconds === 0 ? maximum : Math.min(packet.keepAliveSeconds, maximum);
}

/** What we grant, where it differs from what the client asked for or from what silence would mean (§3.2.2.3). */
function connackProperties(
  context: MqttContext,
  session: MqttSession,
  packet: ConnectPacket,
  keepAliveSeconds: number,
  entrant: Entrant,
): ConnackProperties {
  if (packet.version !== 5) return {};
  const { limits } = context;
  const asked = packet.sessionExpirySeconds;
  const properties: { -readonly [Name in keyof ConnackProperties]: ConnackProperties[Name] } = {};
  if (limits.receiveMax < 65535) properties.receiveMaximum = limits.receiveMax;
  // Paho for Python refuses a CONNACK that announces more, although a packet may be five bytes longer.
  properties.maximumPacketSize = Math.min(limits.packetBytesMax, 268_435_455);
  Object.assign(properties, offerProperties(limits.offer, packet, entrant.clientId, entrant.identity.user));
  if (limits.topicAliasMax > 0) properties.topicAliasMaximum = limits.topicAliasMax;
  if (session.expirySeconds !== asked) properties.sessionExpiryInterval = session.expirySeconds;
  if (keepAliveSeconds !== packet.keepAliveSeconds) properties.serverKeepAlive = keepAliveSeconds;
  if (packet.clientId === '') properties.assignedClientIdentifier = session.clientId;
  if (packet.authenticationMethod !== null) properties.authenticationMethod = packet.authenticationMethod;
  if (entrant.data !== null) properties.authenticationData = Buffer.from(entrant.data);
  return properties;
}
