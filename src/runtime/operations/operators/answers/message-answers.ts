import { isUtf8 } from 'node:buffer';
import {
  type MessageAsk,
  PUBLISH,
  PUBLISH_BATCH,
  type PublishAnswer,
  type PublishAsk,
  type PublishBatchAnswer,
  type PublishBatchAsk,
  type Published,
} from '../../../../admin/questions/mqtt-messages.js';
import type { Payload } from '../../../../admin/questions/mqtt-retained.js';
import { BrokerError } from '../../../../base/errors.js';
import type { OperatorMessage, OperatorPublished, PlacedMessage } from '../../../../broker/operator/publish.js';
import { isTopicName } from '../../../../broker/topics/names/topic-syntax.js';
import { hasFeature } from '../../../../metadata/feature-level.js';
import { FIELD_BYTES_MAX } from '../../../../wire/frame/constants.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { requireFeature } from './require-feature.js';

export const REFUSALS: Readonly<Record<Exclude<OperatorPublished, 'published' | 'unheard'>, () => BrokerError>> = {
  'no-tenant': () => new BrokerError('RMQ-1023', '(the tenant does not exist)', { cure: 'List the tenants with `robust-ctl tenant list`' }),
  'too-deep': () => new BrokerError('RMQ-1036', '(topic: it has more levels than mqtt.topic_levels_max allows)'),
  'bad-topic': () => new BrokerError('RMQ-1036', '(topic: not a valid topic name)'),
  reserved: () => new BrokerError('RMQ-1036', '(topic: topics that are reserved for the broker and $delayed topics are not allowed here)'),
  'too-large': () => new BrokerError('RMQ-1036', '(payload: the packet would be longer than mqtt.packet_bytes_max)'),
  invalid: () => new BrokerError('RMQ-1036', '(payload: it does not match the schema of its stream)'),
  'over-rate': () =>
    new BrokerError('RMQ-1033', '(the message or byte rate of the tenant is exceeded)', { cure: 'Send more slowly, or raise the rate' }),
  'storage-quota': () =>
    new BrokerError('RMQ-1031', '(the storage quota of the tenant is used up)', {
      cure: 'Raise the quota, or lower the retention of its streams',
    }),
  'not-stored': () => new BrokerError('RMQ-1019', '(the message was not stored)'),
};

async function publish(node: AskedNode, { tenant, ...ask }: PublishAsk): Promise<PublishAnswer> {
  const message = messageOf(tenant, ask);
  const [result] = hasFeature(node.catalogue, 'message-places')
    ? await publishAll(node, tenant, [message])
    : [await publishUnplaced(node, message)];
  if (result instanceof BrokerError) throw result;
  const { place, hasSubscribers } = result;
  const stored = place === null ? '' : ` (stream ${place.stream}, partition ${place.partition}, offset ${place.offset})`;
  const text = `published ${message.payload.length} bytes to ${ask.topic}${stored}${hasSubscribers ? '' : '; no client is subscribed'}`;
  return { text, ...result };
}

/** While a node of the previous release may get the request. */
async function publishUnplaced(node: AskedNode, message: OperatorMessage): Promise<Published | BrokerError> {
  const { responseTopic = '', correlationData, isUtf8 } = message;
  if (responseTopic !== '' || correlationData !== undefined || isUtf8 === true)
    requireFeature(node, 'message-places', 'responseTopic, correlationData and isUtf8');
  const outcome = await node.askAny('publish', message);
  return resultOf(node, { outcome, place: null, hasSubscribers: outcome === 'published' });
}

async function publishBatch(node: AskedNode, { tenant, messages }: PublishBatchAsk): Promise<PublishBatchAnswer> {
  requireFeature(node, 'message-places', 'messages');
  const checked = messages.map((message, at) => messageOf(tenant, message, `messages.${at}.`));
  const results = (await publishAll(node, tenant, checked)).map((result, at) => {
    const { topic } = messages[at];
    if (!(result instanceof BrokerError)) return { topic, ...result, error: null };
    return { topic, place: null, hasSubscribers: false, error: { code: result.code, message: result.message } };
  });
  return { results, failed: results.filter(({ error }) => error !== null).length };
}

/** Sends each message to the shard that stores its topic, because no other learns its offset. */
async function publishAll(node: AskedNode, tenant: string, messages: readonly OperatorMessage[]): Promise<(Published | BrokerError)[]> {
  const groups = await node.askAny('locate-topics', { tenant, topics: messages.map(({ topic }) => topic) });
  const results = new Array<Published | BrokerError>(messages.length);
  const byShard = Map.groupBy(groups.entries(), ([, group]) => (group === null ? null : node.shardOfGroup(group)));
  const publishOn = async ([shard, entries]: readonly [number | null, readonly (readonly [number, unknown])[]]): Promise<void> => {
    const ask = { messages: entries.map(([at]) => messages[at]) };
    try {
      const placed = await (shard === null ? node.askAny('publish-placed', ask) : node.askOne(shard, 'publish-placed', ask));
      for (const [index, [at]] of entries.entries()) results[at] = resultOf(node, placed[index]);
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      for (const [at] of entries) results[at] = error;
    }
  };
  await Promise.all(Array.from(byShard, publishOn));
  return results;
}

function resultOf({ catalogue }: AskedNode, { outcome, place, hasSubscribers }: PlacedMessage): Published | BrokerError {
  if (outcome !== 'published' && outcome !== 'unheard') return REFUSALS[outcome]();
  return { place: place && { ...place, stream: catalogue.streamOfId(place.stream)?.name ?? String(place.stream) }, hasSubscribers };
}

/** @param path precedes the name of a field in an error. @throws BrokerError RMQ-1036. */
function messageOf(tenant: string, ask: MessageAsk, path = ''): OperatorMessage {
  const payload = bytesOfPayload(ask.payload);
  const correlationData = ask.correlationData === undefined ? undefined : bytesOfPayload(ask.correlationData);
  const refuse = (fault: string): never => {
    throw new BrokerError('RMQ-1036', `(${path}${fault})`);
  };
  if (ask.responseTopic && !isTopicName(ask.responseTopic)) refuse('responseTopic: not a valid topic name');
  if ((correlationData?.length ?? 0) > FIELD_BYTES_MAX) refuse('correlationData: longer than 65,535 bytes');
  if (ask.isUtf8 === true && !isUtf8(payload)) refuse('payload: not UTF-8, although isUtf8 is set');
  return { ...ask, tenant, payload, correlationData, takesQuotas: true };
}

/** In memory of their own, so that they can be handed to a shard. */
export function bytesOfPayload(payload: Payload): Uint8Array {
  return Uint8Array.from(typeof payload === 'string' ? Buffer.from(payload) : Buffer.from(payload.base64, 'base64'));
}

export const MESSAGE_ANSWERS: readonly Answerer[] = [answerer(PUBLISH, publish), answerer(PUBLISH_BATCH, publishBatch)];
