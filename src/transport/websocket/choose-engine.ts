import { BrokerError } from '../../base/errors.js';
import type { OnWebSocket, WsEngine, WsEngineKind, WsEngineOptions } from './engine.js';
import { loadUws } from './uws-binary.js';
import { UwsEngine } from './uws-engine.js';

export interface WsEngineChoice {
  readonly kind: WsEngineKind | 'native';
  /** One sentence for the log and the status page. */
  readonly reason: string;
}

/**
 * Decides on the main thread which engine serves a listener on every shard. `auto` never takes uWebSockets.js, which cannot pause a sender.
 * @param whyNotNative null if the native reactor can serve the listener.
 * @throws BrokerError RMQ-1017 if the listener names an engine that cannot run, or needs the native one for compression.
 */
export async function chooseWsEngine(
  {
    name,
    engine,
    compression,
  }: { readonly name: string; readonly engine: WsEngineChoice['kind'] | 'auto'; readonly compression?: boolean },
  whyNotNative: string | null,
): Promise<WsEngineChoice> {
  if (engine === 'ws') return { kind: 'ws', reason: 'ws, as set for the listener' };
  if (engine === 'uws') {
    const finding = await loadUws();
    if ('unusable' in finding) throw new BrokerError('RMQ-1017', `(engine = "uws" of ${name}): ${finding.unusable}`);
    return { kind: 'uws', reason: 'uWebSockets.js, as set for the listener' };
  }
  if (whyNotNative === null) return { kind: 'native', reason: 'native' };
  if (engine === 'native') throw new BrokerError('RMQ-1017', `(engine = "native" of ${name}): ${whyNotNative}`);
  if (compression === true) throw new BrokerError('RMQ-1017', `(compression = true of ${name} needs the native engine): ${whyNotNative}`);
  return { kind: 'ws', reason: `ws, because ${whyNotNative}` };
}

/** Serves, on the shard's thread, which alone loads the engine: it is much to read, and main only chooses. */
export async function openWsEngine(kind: WsEngineKind, options: WsEngineOptions, onOpen: OnWebSocket): Promise<WsEngine> {
  if (kind === 'ws') {
    const { WsNodeEngine } = await import('./ws-engine.js');
    return WsNodeEngine.open(options, onOpen);
  }
  const finding = await loadUws();
  if ('unusable' in finding) throw new BrokerError('RMQ-1017', `on this thread: ${finding.unusable}`);
  return UwsEngine.open(finding.module, options, onOpen);
}
