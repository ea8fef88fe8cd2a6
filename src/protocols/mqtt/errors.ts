import { CAUSE, type Cause } from '../../broker/topics/cause.js';
import { FAULT } from '../../transport/ports.js';
import type { ProtocolVersion } from '../../wire/frame/constants.js';
import { REASON, type ReasonName } from './constants.js';

/** Why the broker refuses or ends something, as the reason that the client hears. */
const REASON_BY_CAUSE = {
  none: REASON.success,
  notStored: REASON.implementationSpecificError,
  quotaExceeded: REASON.quotaExceeded,
  topicInvalid: REASON.topicNameInvalid,
  notAuthorized: REASON.notAuthorized,
  rateExceeded: REASON.messageRateTooHigh,
  connectionRateExceeded: REASON.connectionRateExceeded,
  takenOver: REASON.sessionTakenOver,
  administrative: REASON.administrativeAction,
  credentialsExpired: REASON.maximumConnectTime,
  storageFull: REASON.quotaExceeded,
  unavailable: REASON.serverShuttingDown, // DISCONNECT does not allow 0x88, Server unavailable.
  payloadInvalid: REASON.payloadFormatInvalid,
} as const satisfies Record<keyof typeof CAUSE, number>;

const REASONS: readonly number[] = Object.entries(CAUSE)
  .sort(([, left], [, right]) => left - right)
  .map(([name]) => REASON_BY_CAUSE[name as keyof typeof CAUSE]);

export function reasonForCause(cause: Cause): number {
  return REASONS[cause];
}

/** Why the transport gave a connection up (`EVENT.fault`), as the reason that the client hears. */
const REASON_BY_FAULT = {
  badLength: REASON.malformedPacket,
  tooLarge: REASON.packetTooLarge,
  badPublish: REASON.malformedPacket,
  badTopicName: REASON.topicNameInvalid,
} as const satisfies Record<keyof typeof FAULT, number>;

/** @param fault a value of FAULT. */
export function reasonForFault(fault: number): number {
  switch (fault) {
    case FAULT.tooLarge:
      return REASON_BY_FAULT.tooLarge;
    case FAULT.badTopicName:
      return REASON_BY_FAULT.badTopicName;
    case FAULT.badPublish:
      return REASON_BY_FAULT.badPublish;
    default:
      return REASON_BY_FAULT.badLength;
  }
}

/** The client gets no CONNACK: the connection just closes. */
export const NO_CONNACK = -1;

/*
  MQTT 3.1.1 §3.2.2.3 knows five ways to refuse a CONNECT:

    1 protocol version   2 client identifier   3 server unavailable   4 bad user name or password   5 not authorized

  A malformed CONNECT gets none of them (§3.1.4): the server closes without a word.
*/
const CONNACK_CODES = {
  success: 0,
  unsupportedProtocolVersion: 1,
  clientIdentifierNotValid: 2,
  serverUnavailable: 3,
  serverBusy: 3,
  serverShuttingDown: 3,
  quotaExceeded: 3,
  connectionRateExceeded: 3,
  useAnotherServer: 3,
  serverMoved: 3,
  badUserNameOrPassword: 4,
  notAuthorized: 5,
  banned: 5,
  badAuthenticationMethod: 5,
} as const satisfies Partial<Record<ReasonName, number>>;

const CONNACK_BY_REASON: ReadonlyMap<number, number> = new Map(
  Object.entries(CONNACK_CODES).map(([name, code]) => [REASON[name as keyof typeof CONNACK_CODES], code]),
);

/** The code in a CONNACK that says `reasonCode` to a client of this version, or NO_CONNACK. */
export function connackCodeFor(version: ProtocolVersion, reasonCode: number): number {
  return version === 5 ? reasonCode : (CONNACK_BY_REASON.get(reasonCode) ?? NO_CONNACK);
}

const NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(REASON).map(([name, code]) => [code, name.replace(/[A-Z0-9]+/g, (part) => ` ${part.toLowerCase()}`)]),
);

/** A reason code in words, for logs: 0x8D is 'keep alive timeout'. */
export function reasonName(reasonCode: number): string {
  return NAMES.get(reasonCode) ?? 'unknown reason';
}
