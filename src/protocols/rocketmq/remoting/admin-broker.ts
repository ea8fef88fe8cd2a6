import type { Task } from '../../../base/task.js';
import { DATA_VERSION } from './admin-topics.js';
import type { Content } from './command.js';
import type { RemotingRequest } from './request.js';

/** The settings that have a counterpart in RocketMQ, under its names, as a Java properties file. */
export function* onBrokerConfig(request: RemotingRequest): Task<Content> {
  yield* request.logIn();
  const settings = request.model.parts.settings();
  const config = {
    brokerClusterName: settings.clusterName,
    brokerName: settings.brokerName,
    brokerId: 0,
    autoCreateTopicEnable: settings.autoCreatesTopics,
    autoCreateSubscriptionGroup: true,
    defaultTopicQueueNums: settings.defaultQueues,
    enablePropertyFilter: true,
    recallMessageEnable: true,
    maxMessageSize: settings.messageBytesMax,
    messageDelayLevel: settings.delayLevelsMs.map((delayMs) => `${delayMs / 1000}s`).join(' '),
    transactionTimeOut: settings.transactionTimeoutMs,
    transactionCheckInterval: settings.transactionCheckIntervalMs,
    transactionCheckMax: settings.transactionChecksMax,
  };
  const lines = Object.entries(config).map(([name, value]) => `${name}=${value}\n`);
  return { fields: { version: JSON.stringify(DATA_VERSION) }, body: lines.join('') };
}
