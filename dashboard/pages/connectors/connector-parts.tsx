import type { JSX } from 'preact';
import type { ConnectorRow, DeadLetterRow, RecordExcerpt } from '../../../src/admin/questions/connector-forms.js';
import { Problem } from '../../api/ask.js';
import { Badge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { textOf } from '../../parts/form.js';
import type { Tone } from '../../parts/page.js';
import { PayloadDetails } from '../../parts/payload.js';
import { capitalized } from '../../parts/prose.js';
import { ownTenant } from '../../shell/operator.js';
import { linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { NameLink, type NameLinkProps } from '../streams/stream-link.js';

export type Kind = ConnectorRow['kind'];

export const AGAIN_MS = 2000;
/** `#/sources` is the page of authentication sources. */
export const PAGE_OF: Readonly<Record<Kind, string>> = { sink: 'sinks', source: 'data-sources' };

const TONES: Readonly<Record<ConnectorRow['state'], Tone>> = {
  starting: 'plain',
  running: 'good',
  unavailable: 'warning',
  misconfigured: 'bad',
  paused: 'plain',
  finished: 'plain',
};

export function keyOfNamed({ tenant, name }: NameLinkProps): string {
  return JSON.stringify([tenant, name]);
}

/** A connector keeps its last error after it has recovered. */
export function isFailing({ state }: ConnectorRow): boolean {
  return state === 'unavailable' || state === 'misconfigured';
}

export function ConnectorLink({ kind, ...named }: NameLinkProps & { readonly kind: Kind }): JSX.Element {
  return <NameLink {...named} link={linkTo([PAGE_OF[kind], named.tenant, named.name])} />;
}

export function RuleLink(named: NameLinkProps): JSX.Element {
  return <NameLink {...named} link={linkTo(['sql-rules', named.tenant, named.name])} />;
}

export function StateBadge({ of: { state } }: { readonly of: ConnectorRow }): JSX.Element {
  return <Badge tone={TONES[state]}>{capitalized(state)}</Badge>;
}

export function OriginBadge({ of: { origin } }: { readonly of: Pick<ConnectorRow, 'origin'> }): JSX.Element | null {
  return origin === 'settings' ? <Badge>{t.connectors.fromSettings}</Badge> : null;
}

/** Shows the topic, place and payload of a record. A sample message and a message of a source have no place. */
export function Excerpt({
  of,
  hasPlace,
}: {
  readonly of: RecordExcerpt & Pick<DeadLetterRow, 'decodedValue'>;
  readonly hasPlace: boolean;
}): JSX.Element {
  const { topic, stream, partition, offset, payload, encoding, payloadBytes } = of;
  const shownBytes = encoding === 'text' ? new TextEncoder().encode(payload).length : atob(payload).length;
  return (
    <>
      {topic !== null && <ForeignText of={topic} lengthMax={80} />}{' '}
      {hasPlace && <span class="quiet">{`${stream} / ${partition} / ${offset}`}</span>}
      <PayloadDetails
        payload={encoding === 'text' ? payload : { base64: payload }}
        bytes={payloadBytes}
        decoded={of.decodedValue}
        isCut={shownBytes < payloadBytes}
      />
    </>
  );
}

/** Shows SQL, a schema or a row with its line breaks. */
export function SourceText({ of }: { readonly of: string }): JSX.Element {
  return (
    <pre>
      <ForeignText of={of.replaceAll('\r\n', '\n')} hasLines lengthMax={100_000} />
    </pre>
  );
}

export function tenantOf(fields: FormData): string {
  return textOf(fields, 'tenant') || ownTenant();
}

/** Reads lines of the form NAME=VALUE. @throws Problem that names a bad line without quoting it, because it may contain a secret. */
export function pairsOf(fields: FormData, name: string, label: string): [name: string, value: string][] {
  return textOf(fields, name)
    .split(/\r?\n/)
    .flatMap((line, at): [string, string][] => {
      if (line.trim() === '') return [];
      const split = line.indexOf('=');
      if (split < 1) throw new Problem(1, t.connectors.badLine(label, at + 1));
      return [[line.slice(0, split).trim(), line.slice(split + 1)]];
    });
}
