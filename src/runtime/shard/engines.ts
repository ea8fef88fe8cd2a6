import type { ProtocolName } from '../../base/protocols.js';
import { ShardAdmission } from '../../broker/admission/shard-admission.js';
import type { BrokerEngine } from '../../broker/engine.js';
import { ShardHost } from '../../broker/host/shard-host.js';
import type { Streams } from '../../broker/streams/ports.js';
import { AmqpEngine } from '../../protocols/amqp/engine.js';
import type { WireParts } from '../../protocols/amqp/ports.js';
import { KafkaEngine } from '../../protocols/kafka/engine.js';
import type { KafkaCatalogue, KafkaNode } from '../../protocols/kafka/ports.js';
import { MqttEngine } from '../../protocols/mqtt/adapter.js';
import type { MqttRules } from '../../protocols/mqtt/rules.js';
import type { ProtocolEngine } from '../../protocols/ports.js';

/** The engine of each protocol on one shard. Bridges and traces need that of MQTT itself, and operators that of AMQP. */
export type Engines = Readonly<Record<ProtocolName, ProtocolEngine>> & { readonly mqtt: MqttEngine; readonly amqp: AmqpEngine };

export interface EngineParts {
  readonly broker: BrokerEngine;
  readonly streams: Streams;
  readonly mqttRules: MqttRules;
  readonly connectionsOfNode: () => number;
  readonly kafkaNode: KafkaNode;
  readonly kafkaCatalogue: KafkaCatalogue;
  readonly amqp: WireParts;
}

export function openEngines({ broker, streams, mqttRules, connectionsOfNode, kafkaNode, kafkaCatalogue, amqp }: EngineParts): Engines {
  return {
    mqtt: new MqttEngine(broker, { ...mqttRules, connectionsOfNode }),
    kafka: new KafkaEngine(broker, new ShardAdmission(broker.context, 'kafka'), streams, kafkaNode, kafkaCatalogue),
    amqp: new AmqpEngine(new ShardHost(broker.context, 'amqp'), amqp),
  };
}
