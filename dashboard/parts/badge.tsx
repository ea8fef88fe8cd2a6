import type { ComponentChildren, JSX } from 'preact';
import { t } from '../texts/texts.js';
import type { Tone } from './page.js';

/** A short label on a tinted ground. Its text carries the meaning; the colour only supports it. */
export function Badge({ tone = 'plain', children }: { readonly tone?: Tone; readonly children: ComponentChildren }): JSX.Element {
  return <span class={`badge ${tone}`}>{children}</span>;
}

/** A protocol, in the colour that it also has in charts. */
export function ProtocolBadge({ protocol }: { readonly protocol: string }): JSX.Element {
  return <span class={`badge plain ${protocol}`}>{protocolName(protocol)}</span>;
}

/** `mqtt` becomes `MQTT`. An unknown protocol keeps its name. */
export function protocolName(protocol: string): string {
  return t.parts.protocols[protocol] ?? protocol;
}
