import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { DecodedField } from '../../src/admin/questions/stream-records.js';
import { t } from '../texts/texts.js';
import { Badge } from './badge.js';
import { ForeignText } from './foreign-text.js';
import { Choice } from './form.js';
import { size } from './numbers.js';

/* What a message carries: as text, as JSON with line breaks, or byte by byte. */

export type Payload = string | { readonly text: string } | { readonly base64: string };
type Form = 'text' | 'json' | 'hex';

const SHORT = 140;
const SHOWN_MAX = 20_000;
const HEX_BYTES_MAX = 4096;
const INDENT_MAX = 20;
const HEX_ROW = 16;

export interface PayloadViewProps {
  readonly payload: Payload;
  /** Of the whole payload. */
  readonly bytes: number;
  /** The server sent only its beginning. */
  readonly isCut?: boolean;
  /** The payload as its registered schema reads it. */
  readonly decoded?: DecodedField | undefined;
}

/** One line that opens. */
export function PayloadDetails(props: PayloadViewProps): JSX.Element {
  const [isOpen, setIsOpen] = useState(false);
  const { decoded } = props;
  const text = decoded?.json ?? textOf(props.payload);
  return (
    <details class="payload" onToggle={(event) => setIsOpen(event.currentTarget.open)}>
      <summary>
        {decoded && (
          <>
            <Badge tone={decoded.fault === null ? 'plain' : 'warning'}>
              {t.payload.formats[decoded.format]}
              {decoded.fault !== null && `, ${t.payload.notDecoded}`}
            </Badge>{' '}
          </>
        )}
        {text === null ? <span class="quiet">{t.payload.binary(size(props.bytes))}</span> : <ForeignText of={text.slice(0, SHORT)} />}
        {text !== null && text.length > SHORT && '…'}
      </summary>
      {isOpen && <PayloadView {...props} />}
    </details>
  );
}

export function PayloadView({ payload, bytes, isCut = false, decoded }: PayloadViewProps): JSX.Element {
  const text = textOf(payload);
  const json = useMemo(() => (decoded?.json ? indented(decoded.json) : jsonOf(text)), [text, decoded?.json]);
  const [form, setForm] = useState<Form>(json !== null ? 'json' : text === null || decoded ? 'hex' : 'text');
  const forms: (readonly [Form, string])[] = [
    ...(text === null ? [] : [['text', t.payload.text] as const]),
    ...(json === null ? [] : [['json', t.payload.json] as const]),
    ['hex', t.payload.hex],
  ];
  return (
    <div class="payload-view">
      <Choice name="form" label={t.payload.form} value={form} options={forms} onChange={(word) => setForm(word as Form)} />
      {decoded && (
        <p class="quiet">
          <ForeignText of={t.payload.schema(decoded.subject, decoded.schemaId, decoded.fault)} lengthMax={1000} />
        </p>
      )}
      <pre>
        {form === 'hex' ? (
          hexOf(bytesOf(payload))
        ) : (
          <ForeignText of={(form === 'json' ? json : text) ?? ''} hasLines lengthMax={SHOWN_MAX} />
        )}
      </pre>
      <p class="quiet">
        {size(bytes)}
        {isCut && `, ${t.payload.cut}`}{' '}
        <button type="button" class="link" onClick={() => download('payload.bin', [bytesOf(payload)])}>
          {t.payload.save}
        </button>
      </p>
    </div>
  );
}

function textOf(payload: Payload): string | null {
  if (typeof payload === 'string') return payload;
  return 'text' in payload ? payload.text : null;
}

/** @returns null if it is no object or array. */
function jsonOf(text: string | null): string | null {
  if (text === null || !/^\s*[[{]/.test(text)) return null;
  try {
    JSON.parse(text);
    return indented(text);
  } catch {
    return null; // Text that only begins so.
  }
}

/** Indents valid JSON without parsing it, which would round 64-bit integers and decimals. */
function indented(json: string): string {
  let depth = 0;
  const newLine = (step: number): string => {
    depth += step;
    return `\n${'  '.repeat(Math.min(depth, INDENT_MAX))}`;
  };
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\}|\[\]|[{}[\],:]|\s+/g, (token) => {
    if (token === '{' || token === '[') return token + newLine(1);
    if (token === '}' || token === ']') return newLine(-1) + token;
    if (token === ',') return token + newLine(0);
    return token === ':' ? ': ' : token.trim();
  });
}

export function bytesOf(payload: Payload): Uint8Array<ArrayBuffer> {
  const text = textOf(payload);
  if (text !== null) return new TextEncoder().encode(text);
  return Uint8Array.from(atob((payload as { readonly base64: string }).base64), (sign) => sign.charCodeAt(0));
}

/** `00000010  68 65 6c 6c 6f        hello` */
function hexOf(bytes: Uint8Array): string {
  const rows: string[] = [];
  for (let start = 0; start < Math.min(bytes.length, HEX_BYTES_MAX); start += HEX_ROW) {
    const row = [...bytes.subarray(start, start + HEX_ROW)];
    const hex = row.map((byte) => byte.toString(16).padStart(2, '0')).join(' ');
    const signs = row.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.')).join('');
    rows.push(`${start.toString(16).padStart(8, '0')}  ${hex.padEnd(HEX_ROW * 3)} ${signs}`);
  }
  if (bytes.length > HEX_BYTES_MAX) rows.push(t.payload.moreBytes(size(bytes.length - HEX_BYTES_MAX)));
  return rows.join('\n');
}

export function download(name: string, pieces: Uint8Array<ArrayBuffer>[]): void {
  const url = URL.createObjectURL(new Blob(pieces, { type: 'application/octet-stream' }));
  const link = document.createElement('a');
  link.href = url;
  link.download = name;
  link.click();
  URL.revokeObjectURL(url);
}
