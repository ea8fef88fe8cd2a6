import { isClusterFront } from '../../../base/shard-numbers.js';
import { routingName } from '../../../base/tenant-names.js';
import { buildPublish } from '../../../wire/frame/build-frame.js';
import type { ShardContext } from '../context.js';
import { spread, takeOwnFrame } from '../publish/spread.js';
import { namesNoNode } from './system-topics.js';

/** What the server itself says under `$SYS`: a topic and its text. */
export interface ServerMessage {
  readonly topic: string;
  readonly text: string;
}

const NO_PROPERTIES: Uint8Array = new Uint8Array(0);

/**
 * Within a turn. To whoever subscribed to it on any shard, with QoS 0; it is never in a log.
 * @param textOf is asked only if somebody did: else it costs a look at the subscriptions.
 */
export function publishServerMessage(context: ShardContext, tenant: string, topic: string, textOf: () => string): void {
  if (!context.broker.isHeard(routingName(tenant, topic))) return;
  const owner = context.tenantOf(tenant);
  const frame = frameOf(Buffer.from(topic), Buffer.from(textOf()));
  takeOwnFrame(context, owner, frame);
  const plan = context.plans.ofFrame(owner, frame, 0);
  if (namesNoNode(topic) && isClusterFront(context.peers.self)) context.gathering.add(owner, plan);
  else spread(context, null, owner, plan);
}

/** Of QoS 0, for MQTT 5. */
export function frameOf(topic: Uint8Array, payload: Uint8Array): Uint8Array {
  return buildPublish({
    version: 5,
    topic,
    qos: 0,
    isRetained: false,
    isDuplicate: false,
    packetId: 0,
    properties: NO_PROPERTIES,
    payload,
  });
}
