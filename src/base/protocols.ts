/*
  The protocols of clients. The lower layers may not import a protocol, so each layer has one table by `ProtocolName`. A protocol that is
  added here does not compile until it has its row in each of them:

    settings/listeners.ts                  its listeners
    telemetry/metrics/protocol-slots.ts    its counters, which appear in /metrics, the overview and its charts
    runtime/serving/shard/engines.ts               its engine
*/

/** In the order in which they are shown, and in which their listeners are numbered. */
export const PROTOCOL_NAMES = ['mqtt', 'kafka', 'amqp', 'rocketmq'] as const;

export type ProtocolName = (typeof PROTOCOL_NAMES)[number];

export interface ProtocolDescriptor {
  /** The name as people write it. */
  readonly title: string;
  /** The URL scheme of each kind of listener that the protocol has. No two protocols share a scheme. */
  readonly schemes: Readonly<Record<string, string>>;
}

export const PROTOCOLS: Readonly<Record<ProtocolName, ProtocolDescriptor>> = {
  mqtt: { title: 'MQTT', schemes: { tcp: 'mqtt', tls: 'mqtts', ws: 'ws', wss: 'wss', unix: 'unix' } },
  kafka: { title: 'Kafka', schemes: { tcp: 'kafka', tls: 'kafka+tls' } },
  amqp: { title: 'AMQP', schemes: { tcp: 'amqp', tls: 'amqps' } },
  rocketmq: { title: 'RocketMQ', schemes: { tcp: 'rocketmq', tls: 'rocketmq+tls' } },
};
