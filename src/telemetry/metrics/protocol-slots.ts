import type { ProtocolName } from '../../base/protocols.js';
import { AUTHENTICATION } from './refusals.js';
import { COUNT, QOS_LEVELS } from './slots.js';

/** The counters that every protocol has. */
export interface ProtocolSlots {
  /** The first of `qosLevels` slots each. */
  readonly messagesIn: number;
  readonly messagesOut: number;
  /** 1 if the protocol has no levels of QoS. */
  readonly qosLevels: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  readonly connectionsAccepted: number;
  /** The first slot of a row in the order of `AUTHENTICATION`. */
  readonly authentications: number;
}

export const PROTOCOL_SLOTS: Readonly<Record<ProtocolName, ProtocolSlots>> = {
  mqtt: {
    messagesIn: COUNT.messagesReceived,
    messagesOut: COUNT.messagesTaken,
    qosLevels: QOS_LEVELS,
    bytesIn: COUNT.mqttBytesReceived,
    bytesOut: COUNT.mqttBytesSent,
    connectionsAccepted: COUNT.connectionsAccepted,
    authentications: COUNT.authentications,
  },
  kafka: {
    messagesIn: COUNT.kafkaRecordsReceived,
    messagesOut: COUNT.kafkaRecordsSent,
    qosLevels: 1,
    bytesIn: COUNT.kafkaBytesReceived,
    bytesOut: COUNT.kafkaBytesSent,
    connectionsAccepted: COUNT.kafkaConnectionsAccepted,
    authentications: COUNT.kafkaAuthentications,
  },
  amqp: {
    messagesIn: COUNT.amqpMessagesReceived,
    messagesOut: COUNT.amqpMessagesSent,
    qosLevels: 1,
    bytesIn: COUNT.amqpBytesReceived,
    bytesOut: COUNT.amqpBytesSent,
    connectionsAccepted: COUNT.amqpConnectionsAccepted,
    authentications: COUNT.amqpAuthentications,
  },
  rocketmq: {
    messagesIn: COUNT.rocketmqMessagesReceived,
    messagesOut: COUNT.rocketmqMessagesSent,
    qosLevels: 1,
    bytesIn: COUNT.rocketmqBytesReceived,
    bytesOut: COUNT.rocketmqBytesSent,
    connectionsAccepted: COUNT.rocketmqConnectionsAccepted,
    authentications: COUNT.rocketmqAuthentications,
  },
};

export function authenticationSlot(protocol: ProtocolName, result: keyof typeof AUTHENTICATION): number {
  return PROTOCOL_SLOTS[protocol].authentications + AUTHENTICATION[result] - COUNT.authentications;
}
