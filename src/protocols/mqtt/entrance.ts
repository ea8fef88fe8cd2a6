import type { ConnectFacts, Identity, Origin } from '../../auth/ports.js';
import type { Task } from '../../base/task.js';
import { sessionKey } from '../../base/tenant-names.js';
import { silenceTicksOf } from '../../broker/topics/clients/keep-alive.js';
import type { Protocol } from '../../broker/topics/clients/protocol.js';
import type { Session, SessionTerms } from '../../broker/topics/clients/session.js';
import { ANY_PACKET_BYTES, EXPIRY_NEVER } from '../../broker/topics/clients/session.js';
import type { Entrance } from '../../broker/topics/sessions/connect.js';
import { type AfterConnack, autoSubscribe } from './auto-subscribe.js';
import { tellConnected } from './client-events.js';
import { closeConnection, refuseConnect } from './close.js';
import type { MqttConnection } from './connection.js';
import { REASON } from './constants.js';
import type { MqttContext } from './context.js';
import { type ConnackProperties, encodeConnack } from './encode.js';
import { offerProperties } from './offer.js';
import type { ConnectPacket } from './packets.js';
import { resend } from './resend.js';
import { say } from './say.js';
import { asMqtt, type MqttSession } from './session.js';

/** Who was let in, and with what last word of an enhanced authentication. */
export interface Entrant extends Pick<ConnectFacts, 'tenant' | 'clientId' | 'userName' | 'address'> {
  readonly origin: Origin;
  readonly identity: Identity;
  readonly data: Uint8Array | null;
}

/** MQTT's part in connecting a client that has logged in (broker/topics/sessions/connect.ts). */
export class MqttEntrance implements Entrance {
  readonly protocol: Protocol;
  readonly key: string;
  readonly identity: Identity;
  readonly origin: Origin;
  readonly discard: boolean;
  readonly #context: MqttContext;
  readonly #connection: MqttConnection;
  readonly #packet: ConnectPacket;
  readonly #entrant: Entrant;
  #afterConnack: AfterConnack = null;
  /** On a full disk this may be true before `prepare` has ended. */
  #isFinished = false;

  constructor(context: MqttContext, connection: MqttConnection, packet: ConnectPacket, entrant: Entrant) {
    this.protocol = context.protocol;
    this.key = sessionKey(entrant.tenant, entrant.clientId);
    this.identity = entrant.identity;
    this.origin = entrant.origin;
    this.discard = packet.cleanStart;
    this.#context = context;
    this.#connection = connection;
    this.#packet = packet;
    this.#entrant = entrant;
  }

  refuse(why: 'owner' | 'quota'): void {
    if (why === 'owner') refuseConnect(this.#context, this.#connection, REASON.notAuthorized, 'the session belongs to another user');
    else refuseConnect(this.#context, this.#connection, REASON.quotaExceeded, 'the tenant has reached its quota of sessions');
  }

  attach(session: Session): SessionTerms {
    const connection = this.#connection;
    connection.receivedBefore = session.received?.count ?? 0;
    return {
      version: this.#packet.version === 5 ? 5 : 4,
      packetBytesMax: Math.min(connection.packetBytesMax || ANY_PACKET_BYTES, ANY_PACKET_BYTES),
      isMetered: connection.meter?.limitsOutput === true,
      expirySeconds: grantedExpiry(this.#context, this.#packet),
    };
  }

  *prepare(session: Session): Task {
    this.#afterConnack = yield* autoSubscribe(this.#context, asMqtt(session));
    if (this.#isFinished) this.finish(session);
  }

  admit(session: Session, isPresent: boolean): void {
    sendConnack(this.#context, this.#connection, asMqtt(session), this.#packet, isPresent, this.#entrant);
  }

  resend(session: Session): void {
    resend(this.#context, asMqtt(session));
  }

  finish(session: Session): void {
    this.#isFinished = true;
    this.#afterConnack?.(this.#connection.session === session);
  }
}

/** Seconds the session outlives its connection. MQTT 3 sessions that are not clean have no expiry of their own: they get the server's. */
function grantedExpiry(context: MqttContext, packet: ConnectPacket): number {
  const maximum = context.limits.sessionExpiryMaxSeconds;
  if (packet.version !== 5) return packet.cleanStart ? 0 : maximum;
  return packet.sessionExpirySeconds === EXPIRY_NEVER ? maximum : Math.min(packet.sessionExpirySeconds, maximum);
}

function sendConnack(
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
  connection.stranger = null;
  connection.attempt = null;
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
  context.shard.access.accessEvents.connected(session.tenant, session.clientId);
  tellConnected(context, connection, session, packet.cleanStart, keepAliveSeconds);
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
