import { dialPort, ok, RemotingClient } from '../../protocols/rocketmq/remoting-client.js';
import { jsonOf } from '../../protocols/rocketmq/remoting-frames.js';

/* Creates the topics and consumer groups of the RocketMQ jobs, as an operator would. It works with Apache RocketMQ too. */

const TYPES: Readonly<Record<string, string>> = { ordered: 'FIFO', delay: 'DELAY', transactions: 'TRANSACTION' };

const nameServer = new RemotingClient(dialPort(Number(process.env.NAMESRV_ADDR?.split(':')[1])));
const route = jsonOf(await ok(nameServer.ask(105, { topic: 'DefaultCluster' })));
const broker = new RemotingClient(dialPort(Number(route.brokerDatas[0].brokerAddrs[0].split(':')[1])));
for (const job of ['sends', 'ordered', 'sql', 'retry', 'delay', 'transactions', 'reply', 'lite', 'pop', 'slow', 'example']) {
  const name = `${process.env.TOPIC}-${job}`;
  await ok(broker.putTopic(name, 4, { attributes: `+message.type=${TYPES[job] ?? 'NORMAL'}` }));
  if (job === 'ordered') await ok(broker.ask(200, {}, { groupName: name, consumeMessageOrderly: true }));
  if (job === 'pop') await ok(broker.ask(401, {}, { topic: name, consumerGroup: name, mode: 'POP' }));
}
nameServer.close();
broker.close();
