import { NAME_BYTES_MAX } from '../../base/name-length.js';

/*
  Numbers of the frame in which messages stand in memory, by the names of MQTT. Sections are those of MQTT 5.0.
*/

/** Protocol levels: 3 is MQTT 3.1, 4 is MQTT 3.1.1, 5 is MQTT 5.0 (§3.1.2.2). */
export type ProtocolVersion = 3 | 4 | 5;

/** Packet types: the high half of the first byte (§2.1.2). */
export const PACKET = {
  reserved: 0,
  connect: 1,
  connack: 2,
  publish: 3,
  puback: 4,
  pubrec: 5,
  pubrel: 6,
  pubcomp: 7,
  subscribe: 8,
  suback: 9,
  unsubscribe: 10,
  unsuback: 11,
  pingreq: 12,
  pingresp: 13,
  disconnect: 14,
  auth: 15,
} as const;

/** Flags of a PUBLISH in its first byte (§3.3.1). */
export const PUBLISH_RETAIN = 0x01;
export const PUBLISH_QOS_SHIFT = 1;
export const PUBLISH_QOS_MASK = 0x06;
export const PUBLISH_DUPLICATE = 0x08;

/** Property identifiers (§2.2.2.2). */
export const PROPERTY = {
  payloadFormatIndicator: 0x01,
  messageExpiryInterval: 0x02,
  contentType: 0x03,
  responseTopic: 0x08,
  correlationData: 0x09,
  subscriptionIdentifier: 0x0b,
  sessionExpiryInterval: 0x11,
  assignedClientIdentifier: 0x12,
  serverKeepAlive: 0x13,
  authenticationMethod: 0x15,
  authenticationData: 0x16,
  requestProblemInformation: 0x17,
  willDelayInterval: 0x18,
  requestResponseInformation: 0x19,
  responseInformation: 0x1a,
  serverReference: 0x1c,
  reasonString: 0x1f,
  receiveMaximum: 0x21,
  topicAliasMaximum: 0x22,
  topicAlias: 0x23,
  maximumQos: 0x24,
  retainAvailable: 0x25,
  userProperty: 0x26,
  maximumPacketSize: 0x27,
  wildcardSubscriptionAvailable: 0x28,
  subscriptionIdentifierAvailable: 0x29,
  sharedSubscriptionAvailable: 0x2a,
} as const;

/** Longest string or binary field: its length is a u16 (§1.5.4). */
export const FIELD_BYTES_MAX: number = NAME_BYTES_MAX;
