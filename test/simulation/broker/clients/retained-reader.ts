import { Actor } from '../scheduler.js';
import { MqttLink } from './mqtt-link.js';
import type { Stage } from './stage.js';

/** MQTT does not say when the last retained message has come. */
const LISTEN_MS = 500;

/**
 * Subscribes anew, and notes the retained messages that come.
 * @param isComplete the broker is healthy and idle, so a topic for which nothing comes has no retained message.
 */
export async function readRetained(stage: Stage, isComplete: boolean): Promise<void> {
  const { history } = stage;
  const client = new Actor(stage.scheduler, 'retained-reader');
  const fromMs = client.nowMs;
  const silent = new Set(history.messages.map(({ topic }) => topic));
  const link: MqttLink = new MqttLink(stage, {
    client,
    version: 5,
    latencyMs: 0.5,
    onClose: () => {},
    onPacket: (packet) => {
      if (packet.cmd === 'connack') link.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 't/#', qos: 0 }] });
      if (packet.cmd !== 'publish' || !packet.retain) return;
      silent.delete(packet.topic);
      history.retainedReads.push({ topic: packet.topic, name: packet.payload.toString(), fromMs, toMs: client.nowMs });
    },
  });
  link.send({ cmd: 'connect', protocolVersion: 5, clientId: '', clean: true, keepalive: 0 });
  await client.sleep(LISTEN_MS);
  link.close();
  if (isComplete) for (const topic of silent) history.retainedReads.push({ topic, name: null, fromMs, toMs: client.nowMs });
}
