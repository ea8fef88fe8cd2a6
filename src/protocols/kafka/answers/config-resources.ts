import type { Task } from '../../../base/task.js';
import { mayDescribe } from '../../../broker/topics/streams/rights.js';
import { ERROR } from '../error-codes.js';
import { LIST_CONFIG_RESOURCES } from '../messages/configs.js';
import { type Exchange, type Route, route } from '../route.js';
import { configuredGroups } from '../shares/config-requests.js';
import { answerInSlices, encodedList } from '../slices.js';
import type { ResponseOf } from '../wire/api.js';
import { RESOURCE_TYPE } from './configs.js';

/** Earlier versions ask only for the settings of client metrics, and there are none. */
const TYPES_VERSION = 1;

type Response = ResponseOf<typeof LIST_CONFIG_RESOURCES>;

/** Lists the resources that have settings, as far as the client may know of them. */
export const configResourcesRoute: Route = route(LIST_CONFIG_RESOURCES, ({ resourceTypes }, exchange) =>
  answerInSlices(exchange, listResources(resourceTypes, exchange)),
);

function* listResources(types: readonly number[], { kafka, client, version }: Exchange<Response>): Task<Response> {
  const isWanted = (type: number): boolean => version >= TYPES_VERSION && (types.length === 0 || types.includes(type));
  const configResources = encodedList(LIST_CONFIG_RESOURCES, LIST_CONFIG_RESOURCES.definition.response.configResources, version);
  for (const topic of isWanted(RESOURCE_TYPE.topic) ? kafka.topics.all(client.tenantName) : []) {
    if (mayDescribe(kafka.broker, client, topic)) configResources.add({ resourceName: topic.name, resourceType: RESOURCE_TYPE.topic });
    yield;
  }
  for (const { nodeId } of isWanted(RESOURCE_TYPE.broker) ? kafka.node.clusterFor(client.listener).brokers : [])
    configResources.add({ resourceName: String(nodeId), resourceType: RESOURCE_TYPE.broker });
  for (const resourceName of isWanted(RESOURCE_TYPE.group) ? yield* configuredGroups(kafka, client) : []) {
    configResources.add({ resourceName, resourceType: RESOURCE_TYPE.group });
    yield;
  }
  return { throttleTimeMs: 0, errorCode: ERROR.none, configResources };
}
