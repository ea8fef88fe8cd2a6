import type { BrokerRules } from '../../broker/topics/rules.js';
import type { ConnectionOptions } from '../../transport/ports.js';
import type { ClientEvents } from './client-events.js';
import type { MqttContext } from './context.js';
import type { MqttLimits } from './limits.js';
import { termsOf } from './offer.js';

/** What operators set: the broker's rules, and those of MQTT. What CONNACK told a client stays as it was told: `MqttTerms`. */
export interface MqttRules extends BrokerRules {
  readonly limits: MqttLimits;
  /** Null: nobody is told what clients do. */
  readonly clientEvents: ClientEvents | null;
}

/** Within a turn, after the broker has taken them: other rules from now on. Nobody is ended for them. */
export function takeRules(context: MqttContext, { limits, clientEvents }: MqttRules, ofNewConnections: ConnectionOptions): void {
  Object.assign(context.limits, limits);
  Object.assign(ofNewConnections, connectionMarks(limits));
  context.terms = termsOf(limits);
  context.clientEvents = clientEvents;
}

/** How the transport treats connections that open from now on. */
export function connectionMarks(limits: MqttLimits): Pick<ConnectionOptions, 'highMarkBytes' | 'lowMarkBytes' | 'outputBytesMax'> {
  return {
    highMarkBytes: limits.outputHighMarkBytes,
    lowMarkBytes: limits.outputLowMarkBytes,
    outputBytesMax: limits.outputBytesMax,
  };
}
