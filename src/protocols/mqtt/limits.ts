import { LOGIN_BYTES_MAX } from '../../base/before-login.js';
import type { ShardLimits } from '../../broker/topics/limits.js';
import type { MqttOffer } from './offer.js';

/** What one shard grants its MQTT clients. Times in milliseconds, sizes in bytes, unless the name says otherwise. */
export interface MqttLimits extends ShardLimits {
  /** Connections on this shard. */
  readonly connectionsMax: number;
  /** From the accepted connection to a complete CONNECT. */
  readonly connectTimeoutMs: number;
  readonly offer: MqttOffer;
  /** Topic aliases a client may use towards us; we use as many towards it as it allows, up to this number. */
  readonly topicAliasMax: number;
  /** QoS 1 and 2 publishes a client may have unacknowledged (Receive Maximum of the server). */
  readonly receiveMax: number;
  /** 0: the client chooses. */
  readonly keepAliveMaxSeconds: number;
  readonly sessionExpiryMaxSeconds: number;
  readonly clientIdBytesMax: number;
  readonly outputLowMarkBytes: number;
  /** `$exclusive/...` means something. */
  readonly allowsExclusive: boolean;
  /** Subscriptions of one connection that begin in the past. */
  readonly replaysMax: number;
}

export const CONNECT_BYTES_MAX: number = LOGIN_BYTES_MAX.mqtt;
