import type { ManagementAppOptions } from '../../admin/amqp/app.js';
import { descriptorLimit } from '../../base/kernel-limits.js';
import type { Logger } from '../../base/logger.js';
import type { Settings } from '../../settings/schema.js';
import { managementAccess } from '../operations/operators/management-access.js';
import { memoryMaxBytes } from '../serving/shard/memory-budgets.js';
import type { NodeFacts } from './admin-access.js';

/** What RabbitMQ's management API needs of the node. */
export function managementOptions(node: NodeFacts, log: Logger): ManagementAppOptions {
  const settings = (): Settings => node.settings.inForce;
  const { catalogue } = node.metadata;
  return {
    log,
    ask: node.ask,
    access: managementAccess({ reader: catalogue.reader, settings, logIn: (ask) => node.answers.logIn(ask) }),
    node: {
      name: settings().node.id,
      descriptorsMax: descriptorLimit() ?? 0,
      get clusterName() {
        return catalogue.reader.get('cluster', {})?.id ?? settings().node.id;
      },
      get version() {
        return settings().amqp.version;
      },
      get isServing() {
        return node.isServing();
      },
      get memoryBytesMax() {
        return memoryMaxBytes(settings());
      },
      get connectionsMax() {
        return settings().mqtt.connections_max;
      },
    },
  };
}
