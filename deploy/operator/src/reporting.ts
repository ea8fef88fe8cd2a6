import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Kubernetes } from './kubernetes.js';
import { log, messageOf } from './log.js';
import { API_VERSION, type Condition, type CustomResource } from './resources.js';

const MESSAGE_LENGTH_MAX = 1000;

export function condition(type: Condition['type'], isTrue: boolean, reason: string, message = ''): Condition {
  return { type, status: isTrue ? 'True' : 'False', reason, message: message.slice(0, MESSAGE_LENGTH_MAX) };
}

/** Writes an event and a line of the log. An event that is refused stops nothing. */
export async function record(
  kubernetes: Kubernetes,
  { kind, metadata: { name, namespace, uid } }: CustomResource,
  reason: string,
  message: string,
  type: 'Normal' | 'Warning' = 'Normal',
): Promise<void> {
  const now = new Date().toISOString();
  await kubernetes
    .create({
      kind: 'Event',
      metadata: { namespace, name: `${name}.${randomBytes(8).toString('hex')}` },
      involvedObject: { apiVersion: API_VERSION, kind, name, namespace, uid },
      source: { component: 'robustmq-operator' },
      type,
      reason,
      message: message.slice(0, MESSAGE_LENGTH_MAX),
      firstTimestamp: now,
      lastTimestamp: now,
    })
    .catch((error) => log('warn', 'event.refused', messageOf(error)));
  if (type === 'Normal') log('info', 'step', message, { reason, kind, namespace, name });
  else log('warn', 'problem', message, { reason, kind, namespace, name });
}

/** Writes the status if it differs. A new failure also becomes an event. */
export async function report(kubernetes: Kubernetes, resource: CustomResource, found: readonly Condition[], fields = {}): Promise<void> {
  const { generation: observedGeneration, uid } = resource.metadata;
  const conditions: Condition[] = [];
  for (const next of found) {
    const before = resource.status?.conditions?.find(({ type }) => type === next.type);
    const lastTransitionTime = before?.status === next.status ? before.lastTransitionTime : new Date().toISOString();
    conditions.push({ ...next, lastTransitionTime, observedGeneration });
    if (next.reason === 'Failed' && before?.message !== next.message) await record(kubernetes, resource, 'Failed', next.message, 'Warning');
  }
  const status = { ...resource.status, ...fields, observedGeneration, conditions };
  if (!isDeepStrictEqual(status, resource.status)) await kubernetes.patch(resource, { metadata: { uid }, status }, '/status');
}
