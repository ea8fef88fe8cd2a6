import type { ClientReport } from '../model/ports.js';
import type { AmqpSettings } from '../ports.js';
import type { Composite } from './codec/composites.js';
import { lookUp, pairsOf, stringValue, symbolArray, TRUE, textIn } from './codec/values.js';
import { Fault } from './errors.js';
import { toTable } from './message/fields.js';
import { FRAME_BYTES_MIN } from './output.js';
import { CHANNEL_MAX } from './sessions.js';

/* The exchange of `open` frames (§2.4.1). */

type Open = Composite<'open'>;

const VHOST_PREFIX = 'vhost:';
const IDLE_MS_MIN = 1000;
const CAPABILITIES = symbolArray(['LINK_PAIR_V1_0', 'ANONYMOUS-RELAY']);

export function checkOpen({ maxFrameSize = FRAME_BYTES_MIN, idleTimeOut = 0 }: Open): Fault | null {
  if (maxFrameSize < FRAME_BYTES_MIN) {
    return new Fault('frame-size-too-small', `max_frame_size (${maxFrameSize}) < minimum maximum frame size (${FRAME_BYTES_MIN})`);
  }
  if (idleTimeOut === 0 || idleTimeOut >= IDLE_MS_MIN) return null;
  return new Fault('not-allowed', `idle-time-out (${idleTimeOut} ms) < minimum idle-time-out (${IDLE_MS_MIN} ms)`);
}

/** Null: the default vhost. */
export function vhostIn(open: Open): string | null {
  return open.hostname?.startsWith(VHOST_PREFIX) ? open.hostname.slice(VHOST_PREFIX.length) : null;
}

export function clientNameIn(open: Open): string {
  return textIn(lookUp(open.properties, 'connection_name')) ?? open.containerId;
}

export function softwareIn(open: Open): string {
  return ['product', 'version'].flatMap((name) => textIn(lookUp(open.properties, name)) ?? []).join(' ');
}

export function reportOf(open: Open, mechanism: string, settings: AmqpSettings): ClientReport {
  return {
    protocol: 'AMQP 1-0',
    mechanism,
    clientProperties: toTable(open.properties ?? []),
    heartbeatSeconds: settings.heartbeatSeconds,
    frameMax: settings.frameMax,
    channelMax: Math.min(CHANNEL_MAX, open.channelMax ?? CHANNEL_MAX),
  };
}

/** The broker asks for half of the time that it really waits, as §2.4.5 advises. */
export function brokerOpen(settings: AmqpSettings): Open {
  return {
    kind: 'open',
    containerId: settings.clusterName,
    maxFrameSize: settings.frameMax,
    channelMax: CHANNEL_MAX,
    idleTimeOut: settings.heartbeatSeconds === 0 ? undefined : settings.heartbeatSeconds * 500,
    offeredCapabilities: CAPABILITIES,
    properties: pairsOf('symbol', {
      node: stringValue(settings.nodeName),
      cluster_name: stringValue(settings.clusterName),
      platform: stringValue(settings.platform),
      product: stringValue(settings.product),
      version: stringValue(settings.version),
    }),
  };
}

/** A close must follow an open. The property tells clients that this one is no success. */
export function refusingOpen(): Open {
  return { kind: 'open', containerId: '', properties: pairsOf('symbol', { 'amqp:connection-establishment-failed': TRUE }) };
}
