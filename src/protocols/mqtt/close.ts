import { leaveQuotas } from '../../broker/topics/gate/connections.js';
import { detachSession } from '../../broker/topics/sessions/disconnect.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import type { ProtocolViolation } from '../../wire/frame/violation.js';
import { abandonAuthentication } from './authenticate.js';
import { tellDisconnected } from './client-events.js';
import type { MqttConnection } from './connection.js';
import { REASON } from './constants.js';
import type { MqttContext } from './context.js';
import { encodeConnack, encodeDisconnect } from './encode.js';
import { reasonName } from './errors.js';
import { endingOf, refusalOf } from './reason-counts.js';
import { say } from './say.js';
import { SOCKET_CLOSED, storeDisconnected, storeRefusal } from './stored-events.js';

/** How long the last words to a client may take to leave. */
const LINGER_MS = 2_000;

/** The peer broke the protocol: it hears why where its version allows, and goes. */
export function refuseViolation(context: MqttContext, connection: MqttConnection, violation: ProtocolViolation): void {
  noteViolation(context, connection, violation.message);
  endConnection(context, connection, violation.reasonCode, violation.message);
}

/** Counts and logs a refused packet. MQTT 3 cannot tell the client why it is disconnected. */
export function noteViolation(context: MqttContext, connection: MqttConnection, sentence: string): void {
  context.counts[COUNT.violations] += 1;
  logEnd(context, connection, 'mqtt.packet-refused', sentence);
}

export function logEnd(context: MqttContext, connection: MqttConnection, event: string, sentence: string): void {
  if (connection.isEndLogged) return;
  connection.isEndLogged = true;
  const { listener, address } = context.shard.access.originOf(connection.id);
  const client = connection.session?.clientId ?? connection.stranger?.clientId ?? '';
  const fields = { listener, address: connection.session?.identity?.address ?? address, client };
  context.closeLog.info(event, `an MQTT connection was closed: ${sentence}`, fields);
}

/** Ends a connection for a reason: CONNACK or DISCONNECT with the code, then the close. What waits to be sent is sent first. */
export function endConnection(
  context: MqttContext,
  connection: MqttConnection,
  reasonCode: number,
  sentence: string,
  serverReference: string | null = null,
): void {
  if (connection.phase === 'closing') return;
  if (reasonCode !== REASON.serverShuttingDown) logEnd(context, connection, 'mqtt.connection-closed', sentence);
  if (connection.phase === 'connected') {
    context.counts[endingOf(reasonCode)] += 1;
    const identity = connection.session?.identity ?? null;
    if (identity !== null) context.shard.observers.turnedAway.note('ended', identity, sentence, context.shard.nowMs);
    sayDisconnect(context, connection, reasonCode, sentence, serverReference);
  }
  if (context.log.isEnabled('debug')) {
    context.log.debug('client.refused', `${sentence} (${reasonName(reasonCode)})`, {
      connection: connection.id,
      client: connection.session?.clientId,
    });
  }
  closeConnection(context, connection, true, sentence, reasonCode);
}

/** Refuses a CONNECT: CONNACK with the code where the version has one for it, then the close. */
export function refuseConnect(
  context: MqttContext,
  connection: MqttConnection,
  reasonCode: number,
  sentence: string,
  serverReference: string | null = null,
): void {
  if (connection.phase === 'closing') return;
  const reasonString = connection.version === 5 && connection.wantsProblemInformation ? { reasonString: sentence } : {};
  say(
    context,
    connection,
    encodeConnack({
      version: connection.version,
      sessionPresent: false,
      reasonCode,
      properties: serverReference === null ? reasonString : { ...reasonString, serverReference },
      maxBytes: connection.packetBytesMax,
    }),
  );
  context.counts[refusalOf(reasonCode)] += 1;
  logEnd(context, connection, 'mqtt.connect-refused', sentence);
  if (connection.attempt !== null) storeRefusal(context, connection, connection.attempt, reasonCode);
  if (connection.stranger !== null) context.shard.observers.turnedAway.note('refused', connection.stranger, sentence, context.shard.nowMs);
  context.log.debug('client.refused', `${sentence} (${reasonName(reasonCode)})`, { connection: connection.id });
  closeConnection(context, connection, true, sentence, reasonCode);
}

/**
 * @param willIsDue false where the client took its will back.
 * @param why in words.
 */
export function closeConnection(
  context: MqttContext,
  connection: MqttConnection,
  willIsDue: boolean,
  why: string,
  reasonCode: number,
): void {
  if (connection.phase === 'closing') return;
  stopEntering(context, connection);
  connection.phase = 'closing';
  detach(context, connection, willIsDue, why, reasonCode);
  context.silence.cancel(connection.id);
  context.commands.close(connection.id, LINGER_MS);
}

/** The `closed` row came: nothing of the connection is left, its number goes back. */
export function forgetConnection(context: MqttContext, connection: MqttConnection, cause: string): void {
  stopEntering(context, connection);
  const session = connection.session;
  if (context.log.isEnabled('debug'))
    context.log.debug('client.disconnected', cause, { connection: connection.id, client: session?.clientId });
  connection.phase = 'closing';
  detach(context, connection, true, cause, SOCKET_CLOSED);
  context.silence.cancel(connection.id);
  context.connections[connection.id] = null;
  context.shard.connections[connection.id] = null;
  context.connectionCount -= 1;
  context.counts[COUNT.connections + connection.listener] -= 1;
  context.commands.release(connection.id);
  context.onReleased(connection.id);
}

/** Nobody waits for what a connection asked for on its way in. */
function stopEntering(context: MqttContext, connection: MqttConnection): void {
  abandonAuthentication(context, connection);
  leaveQuotas(context.shard, connection);
}

function detach(context: MqttContext, connection: MqttConnection, willIsDue: boolean, why: string, reasonCode: number): void {
  const { session } = connection;
  if (session !== null && session.slot >= 0) {
    tellDisconnected(context, connection, session, why);
    storeDisconnected(context, connection, session, reasonCode);
  }
  detachSession(context.shard, connection, willIsDue);
}

function sayDisconnect(
  context: MqttContext,
  connection: MqttConnection,
  reasonCode: number,
  sentence: string,
  serverReference: string | null,
): void {
  const reasonString = connection.wantsProblemInformation ? sentence : null;
  const { version, packetBytesMax } = connection;
  say(context, connection, encodeDisconnect({ version, reasonCode, reasonString, serverReference, maxBytes: packetBytesMax }));
}
