import type { Duplex } from 'node:stream';
import type { Carried, CarrierEnd, CarrierSocket } from '../carried-connections.js';
import type { PeerFacts } from '../ports.js';
import type { UpgradeRules } from './upgrade.js';

/*
  The port of the two WebSocket libraries: uws-engine.ts (uWebSockets.js) and ws-engine.ts (ws). The third engine is part of the native reactor.

  All engines leave the HTTP request to upgrade.ts. They take only binary messages, and have no idle timeout besides MQTT's keep-alive.
  Only the native engine compresses.
*/

export type WsEngineKind = 'uws' | 'ws';

/** For `descriptor`: listen on host and port, shared with other threads by SO_REUSEPORT (uws). */
export const BY_ADDRESS = -1;
/** For `descriptor`: do not listen, `accept` brings the streams (ws). */
export const BY_OTHERS = -2;

/**
 * Headers of one request. A browser sends all cookies of its host, whatever the port: a sign-in alone has some KiB. node:http would take 16 KiB,
 * uWebSockets.js 4.
 */
export const HEADER_BYTES_MAX: number = 64 * 1024;
/** By which uWebSockets.js is told: it reads the environment of the process as it is loaded, which main does, to choose the engine. */
export const UWS_HEADER_BYTES_VARIABLE = 'UWS_HTTP_MAX_HEADERS_SIZE';

/**
 * The longest message of uWebSockets.js, which assembles whole messages. A message may hold many packets [MQTT-6.0.0-2], so the limit of
 * a packet does not apply. The other engines have no limit, except for the inflated size of a compressed message.
 */
export const MESSAGE_BYTES_MAX: number = 16 * 1024 * 1024;

export interface WsEngineOptions {
  readonly host: string;
  readonly port: number;
  /** A bound descriptor to listen on (ws), BY_ADDRESS or BY_OTHERS. */
  readonly descriptor: number;
  readonly upgradeRules: UpgradeRules;
  /** The longest message, for uWebSockets.js only. */
  readonly messageBytesMax: number;
}

/** A WebSocket opened. @returns who takes its messages; null: nobody, and it was told to end. */
export type OnWebSocket = (socket: CarrierSocket) => Carried | null;

export interface WsEngine {
  readonly kind: WsEngineKind;
  /** 0 if it does not listen. */
  readonly port: number;
  /** @param onUpgraded it is a WebSocket now. Until then whoever brought it watches its time: a server that does not listen does not. */
  accept(stream: Duplex, peer: () => PeerFacts, onUpgraded: () => void): void;
  /**
   * The process has no descriptor left for another connection: takes none, if trying would cost anything. Sockets go on. Idempotent.
   */
  pauseAccepting(): void;
  /** Takes connections again. Idempotent. @returns false if it cannot listen now; try again later. */
  resumeAccepting(): boolean;
  /** Ends every socket and stops listening, before it returns. No call to anybody comes after it. Idempotent. */
  close(): void;
}

/** RFC 6455 §7.4.1. */
export const WS_CLOSE = {
  normal: 1000,
  goingAway: 1001,
  unsupported: 1003,
  noStatus: 1005,
  abnormal: 1006,
  policy: 1008,
  tooBig: 1009,
  tryLater: 1013,
} as const;

/** Code and reason of the close frame. */
export function closeFrameOf(why: Exclude<CarrierEnd, 'too-slow'>): readonly [code: number, reason: string] {
  switch (why) {
    case 'normal':
      return [WS_CLOSE.normal, ''];
    case 'too-many':
      return [WS_CLOSE.tryLater, 'too many connections'];
    case 'too-fast':
      return [WS_CLOSE.tryLater, 'too fast'];
  }
}
