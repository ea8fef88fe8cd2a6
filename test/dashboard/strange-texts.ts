import type { Random } from '../../src/base/random.js';

/* Texts that a page could take for something else, or show as something else. What would run calls `ran`, and what would be fetched is of another host or not there. */

const RUNS = 'globalThis.ran=1';

/** By kind, so that one can see what is missing. */
const PIECES: Readonly<Record<string, readonly string[]>> = {
  markup: [
    ...[
      `<script>${RUNS}</script>`,
      `<img src=x onerror=${RUNS}>`,
      `<svg/onload=${RUNS}>`,
      `<iframe srcdoc="<script>parent.ran=1</script>">`,
    ],
    ...[
      `"><b autofocus onfocus="${RUNS}">`,
      `' onmouseover='${RUNS}`,
      '</td></tr></table><h1>',
      '<!--',
      ']]>',
      '<base href=//evil.example>',
    ],
    ...[
      '&lt;b&gt;',
      '&#60;i&#62;',
      '&amp;amp;',
      '<meta http-equiv=refresh content="0;url=//evil.example">',
      '<form action=//evil.example><button>',
    ],
  ],
  controls: ['\u0000', '\u0001\u0002', '\b\b\b', '\u001b[31mred', '\r\nSet-Cookie: a=b', '\t', '\u007f', '\u0085', '\u009b1m', '\v\f'],
  directions: ['\u202egpj.exe', '\u2066\u2069', 'שלום', 'مرحبا', '\u200f!', '\u202a\u202b\u202c', 'ab\u061cאב'],
  invisible: ['\u200b', '\ufeff', '\u00ad', '\u2028\u2029', '\u2060', '\u{e0041}', '\u3164', ' '.repeat(20)],
  joined: ['👨‍👩‍👧‍👦', '🏳️‍🌈', '👍🏽', '🇩🇪', 'e\u0301', `Z${'\u0335\u0315\u0341'.repeat(10)}`, '\ufffd', '\u{10ffff}', '𝕏'],
  templates: [
    `{{constructor.constructor('${RUNS}')()}}`,
    `\${${RUNS}}`,
    '<%= 7*7 %>',
    '#{7*7}',
    '{%raw%}',
    '{"$ref":"x"}',
    '%s%n%d',
    '[object Object]',
  ],
  addresses: [
    `javascript:${RUNS}`,
    `data:text/html,<script>${RUNS}</script>`,
    'http://evil.example/a.js',
    '//evil.example/x',
    'vbscript:x',
  ],
  styles: [
    '</style><style>*{display:none}',
    'url(http://evil.example/x)',
    '@import "//evil.example"',
    ';position:fixed;inset:0',
    'expression(1)',
  ],
  paths: ['../../..', '%2e%2e%2f', '%', '%zz', '?a=b&c', '//', '/', '#/clients', '\\', 'a%00b'],
  names: ['__proto__', 'constructor', 'toString', 'hasOwnProperty', 'undefined', 'null', 'NaN', '-0', '1e999'],
  json: ['{"a":"</script>"}', '[1,2,{"b":null}]', '{"__proto__":{"x":1}}', '[[[[[]]]]]', '{"a":', '"'],
};
const KINDS = Object.values(PIECES);
/** One of so many is long, another longer than most limits of names, and others no text. */
const LONG_EVERY = 200;
const LONGER_NAME = 600;
const BYTES_EVERY = 25;
/** The default of `mqtt.topic_levels_max`. */
const LEVELS_MAX = 128;

export interface Strange {
  /** As a payload. */
  readonly payload: Buffer;
  /** With what the protocol lets pass: as a topic, a client identifier and a user name. */
  readonly name: string;
}

/** Each is another one. */
export function strangeTexts(count: number, random: Random): Strange[] {
  return Array.from({ length: count }, (_, number) => {
    const kind = KINDS[number % KINDS.length];
    const others = Array.from({ length: random.below(3) }, () => pickOf(KINDS[random.below(KINDS.length)], random));
    const text = [pickOf(kind, random), ...others, ` ${number}`].join('');
    if (number % LONG_EVERY === 1) {
      // The broker shows a long payload that is dense with control characters as binary (src/runtime/serving/shard/record-fields.ts).
      const filler = [...text].filter((character) => character >= ' ').join('');
      return {
        payload: Buffer.from(`${text}${filler.repeat(256 * 1024)}`.slice(0, 256 * 1024)),
        name: nameOf(`${text}${text.repeat(2000)}`),
      };
    }
    if (number % LONG_EVERY === 3) return { payload: Buffer.from(text), name: nameOf(`${text.repeat(LONGER_NAME)}`.slice(0, LONGER_NAME)) };
    const bytes = number % BYTES_EVERY === 2 ? [0xff, 0xc0, 0x80, random.below(256)] : [];
    // JSON is shown as such only if nothing is around it.
    const payload = kind === PIECES['json'] && number % 2 === 0 ? JSON.stringify({ [text]: [text, number] }) : text;
    return { payload: Buffer.concat([Buffer.from(payload), Buffer.from(bytes)]), name: nameOf(text) };
  });
}

function pickOf(pieces: readonly string[], random: Random): string {
  return pieces[random.below(pieces.length)];
}

/** No wildcards, control characters or non-characters (MQTT 5.0 §1.5.4, §4.7), and no topic of the server. */
function nameOf(text: string): string {
  const name = text.replace(/[\p{Cc}\p{Noncharacter_Code_Point}+#]/gu, '').replace(/^\$/, '');
  return wellFormed(name.slice(0, 15_000).split('/', LEVELS_MAX).join('/'));
}

/** Half of a pair, as a cut leaves it, becomes U+FFFD. */
export function wellFormed(text: string): string {
  return Buffer.from(text).toString();
}
