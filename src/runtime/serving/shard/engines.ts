import type { ProtocolName } from '../../../base/protocols.js';
import { ShardAdmission } from '../../../broker/admission/shard-admission.js';
import type { BrokerEngine } from '../../../broker/engine.js';
import { DiskWatch } from '../../../broker/host/disk-watch.js';
import { ShardHost } from '../../../broker/host/shard-host.js';
import { ShardShares } from '../../../broker/queues/shares/shard-shares.js';
import { PartitionDirectory } from '../../../broker/streams/partitions/partition-directory.js';
import { AmqpEngine } from '../../../protocols/amqp/engine.js';
import type { WireParts } from '../../../protocols/amqp/ports.js';
import { KafkaEngine } from '../../../protocols/kafka/engine.js';
import type { KafkaCatalogue, KafkaNode } from '../../../protocols/kafka/ports.js';
import { MqttEngine } from '../../../protocols/mqtt/adapter.js';
import type { MqttRules } from '../../../protocols/mqtt/rules.js';
import type { ProtocolEngine } from '../../../protocols/ports.js';
import type { RocketMqGround } from './rocketmq-parts.js';
import { openRocketMq } from './rocketmq-parts.js';

/** The engine of each protocol on one shard. Bridges and traces need that of MQTT itself, and operators that of AMQP. */
export type Engines = Readonly<Record<ProtocolName, ProtocolEngine>> & { readonly mqtt: MqttEngine; readonly amqp: AmqpEngine };

export interface EngineParts {
  readonly broker: BrokerEngine;
  readonly mqttRules: MqttRules;
  readonly connectionsOfNode: () => number;
  readonly kafkaNode: KafkaNode;
  readonly kafkaCatalogue: KafkaCatalogue;
  readonly amqp: WireParts;
  readonly rocketMq: Omit<RocketMqGround, 'broker' | 'directory' | 'host'>;
}

export function openEngines({ broker, mqttRules, connectionsOfNode, kafkaNode, kafkaCatalogue, amqp, rocketMq }: EngineParts): Engines {
  const { context, streams } = broker;
  const { catalogue } = rocketMq;
  const directory = new PartitionDirectory(context, streams, broker.reader, {
    nameOf: (stream) => catalogue.reader.streamOfId(stream)?.name ?? null,
    isDeleted: (stream) => catalogue.isDeleted(stream),
  });
  const shares = new ShardShares(directory);
  const disks = new DiskWatch(context);
  return {
    mqtt: new MqttEngine(broker, { ...mqttRules, connectionsOfNode }),
    kafka: new KafkaEngine(broker, new ShardAdmission(context, 'kafka'), streams, kafkaNode, kafkaCatalogue, shares),
    amqp: new AmqpEngine(new ShardHost(context, 'amqp', disks), amqp),
    rocketmq: openRocketMq({ ...rocketMq, broker, directory, host: new ShardHost(context, 'rocketmq', disks) }),
  };
}
