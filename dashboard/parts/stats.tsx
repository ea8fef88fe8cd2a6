import type { ComponentChildren, JSX } from 'preact';
import { State, type Tone } from './page.js';

export interface Stat {
  readonly label: string;
  readonly value: ComponentChildren;
  /** A small line below the value. */
  readonly about?: ComponentChildren;
  /** `warning` and `bad` mark the whole card. */
  readonly tone?: Tone | undefined;
  /** Makes the card a link. */
  readonly link?: string | undefined;
}

/** A row of key figures, usually the first thing on a page. */
export function Stats({ stats }: { readonly stats: readonly Stat[] }): JSX.Element {
  return (
    <dl class="stats">
      {stats.map(({ label, value, about, tone = 'plain', link }) => (
        <div key={label} class={tone}>
          <dt>{link === undefined ? label : <a href={link}>{label}</a>}</dt>
          <dd class="value">
            <State tone={tone}>{value}</State>
          </dd>
          {about && <dd class="quiet">{about}</dd>}
        </div>
      ))}
    </dl>
  );
}
