import { isTlsKind, type ListenerDefinition } from '../../../settings/listeners.js';
import { setForLibrary } from '../../../settings/parse.js';
import type { TlsEngineChoice } from '../../../transport/tls/choose-engine.js';
import { chooseWsEngine, type WsEngineChoice } from '../../../transport/websocket/choose-engine.js';
import { HEADER_BYTES_MAX, UWS_HEADER_BYTES_VARIABLE } from '../../../transport/websocket/engine.js';

/** The engines of the open listeners, as phrases for the status. */
export interface EnginesInUse {
  readonly webSocketEngine: string;
  readonly tlsEngine: string;
}

export interface ServedListener {
  readonly definition: ListenerDefinition;
  /** Null if the listener does not serve WebSocket. */
  readonly engine: WsEngineChoice | null;
}

/** Returns null if the listener does not serve WebSocket. @throws BrokerError RMQ-1017. */
export async function webSocketEngineOf(
  definition: ListenerDefinition,
  transport: 'native' | 'node',
  tls: TlsEngineChoice,
): Promise<WsEngineChoice | null> {
  const { kind } = definition;
  if (kind !== 'ws' && kind !== 'wss') return null;
  if (kind === 'ws') setForLibrary(UWS_HEADER_BYTES_VARIABLE, String(HEADER_BYTES_MAX));
  if (transport === 'node') return chooseWsEngine(definition, 'the transport is node:net');
  return chooseWsEngine(definition, kind === 'wss' && tls.kind === 'node' ? 'TLS uses node:tls' : null);
}

export function enginesInUse(listeners: readonly ServedListener[], tls: TlsEngineChoice): EnginesInUse {
  const tlsOf = ({ definition, engine }: ServedListener): string | null => {
    if (!isTlsKind(definition.kind)) return null;
    return tls.kind === 'native' && engine?.kind === 'ws' ? 'node:tls, because the WebSocket engine is ws' : tls.reason;
  };
  return { webSocketEngine: summary(listeners, ({ engine }) => engine?.reason ?? null), tlsEngine: summary(listeners, tlsOf) };
}

/** Names the listeners only if their engines differ. */
function summary(listeners: readonly ServedListener[], phraseOf: (listener: ServedListener) => string | null): string {
  const names = new Map<string, string[]>();
  for (const listener of listeners) {
    const phrase = phraseOf(listener);
    if (phrase !== null) names.set(phrase, [...(names.get(phrase) ?? []), listener.definition.name]);
  }
  return [...names].map(([phrase, users]) => (names.size === 1 ? phrase : `${phrase} (${users.join(', ')})`)).join('; ') || 'none';
}
