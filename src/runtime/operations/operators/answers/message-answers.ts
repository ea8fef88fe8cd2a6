import { PUBLISH, type PublishAsk } from '../../../../admin/questions/mqtt-messages.js';
import type { Payload } from '../../../../admin/questions/mqtt-retained.js';
import type { Done } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import type { OperatorPublished } from '../../../../broker/operator/publish.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';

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

/** Any shard takes it to wherever its topic belongs; one that is being replaced is passed over. */
async function publish(node: AskedNode, { payload, ...message }: PublishAsk): Promise<Done> {
  const bytes = bytesOfPayload(payload);
  const outcome = await node.askAny('publish', { ...message, payload: bytes, takesQuotas: true });
  if (outcome === 'published') return { text: `published ${bytes.length} bytes to ${message.topic}` };
  if (outcome === 'unheard') return { text: `published ${bytes.length} bytes to ${message.topic}; no client is subscribed` };
  throw REFUSALS[outcome]();
}

/** In memory of their own, so that they can be handed to a shard. */
export function bytesOfPayload(payload: Payload): Uint8Array {
  return Uint8Array.from(typeof payload === 'string' ? Buffer.from(payload) : Buffer.from(payload.base64, 'base64'));
}

export const MESSAGE_ANSWERS: readonly Answerer[] = [answerer(PUBLISH, publish)];
