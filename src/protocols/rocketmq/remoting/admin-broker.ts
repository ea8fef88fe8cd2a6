import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import { PRODUCT_VERSION } from '../../../base/version.js';
import type { Task } from '../model/task.js';
import { DATA_VERSION } from './admin-topics.js';
import { ROCKETMQ_VERSION } from './codes.js';
import type { Content } from './command.js';
import { jsonContent, type RemotingRequest } from './request.js';

/** RocketMQ reports the queues of its thread pools, and a lock of its log. There are none here, so nothing waits in them. */
const NO_WAITING = ['send', 'pull', 'ack']
  .flatMap((pool) => [`${pool}ThreadPoolQueueSize`, `${pool}ThreadPoolQueueHeadWaitTimeMills`])
  .concat('pageCacheLockTimeMills');

export function* onBrokerStatus(request: RemotingRequest): Task<Content> {
  const { traffic, host } = request.model;
  const session = yield* request.logIn();
  const table: Record<string, string | number | boolean> = {
    ...Object.fromEntries(NO_WAITING.map((name) => [name, 0])),
    brokerActive: true,
    brokerVersion: ROCKETMQ_VERSION.number,
    brokerVersionDesc: ROCKETMQ_VERSION.name,
    product: `RobustMQ ${PRODUCT_VERSION}`,
    bootTimestamp: traffic.startedAtMs,
    runtime: `[ ${Math.floor((host.clock.nowMs() - traffic.startedAtMs) / 1000)} seconds ]`,
  };
  // The figures are those of all tenants together.
  if (session.tenant === DEFAULT_TENANT) {
    const { received, sent, receivedRate, sentRate } = yield* traffic.ofCluster();
    table.putTps = receivedRate.toFixed(2);
    table.getTransferredTps = sentRate.toFixed(2);
    table.getTransferedTps = table.getTransferredTps; // The spelling of version 4.
    table.msgPutTotalTodayNow = received;
    table.msgGetTotalTodayNow = sent;
  }
  return jsonContent({ table: Object.fromEntries(Object.entries(table).map(([name, value]) => [name, String(value)])) });
}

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
