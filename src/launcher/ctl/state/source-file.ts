import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { type Document, isAlias, isMap, isNode, isScalar, isSeq, LineCounter, type Pair, parseDocument, visit, type YAMLMap } from 'yaml';
import { BrokerError, describeError, systemCodeOf } from '../../../base/errors.js';
import { isReadable, textOf } from '../../../base/file-text.js';
import { printable } from '../columns.js';

const FILE_BYTES_MAX = 64 * 2 ** 20;
const ALIASES_MAX = 10_000;
const PROBLEMS_SHOWN_MAX = 50;

/** These replace messages of the library that are unclear, or that quote the file, which may hold a secret by mistake. */
const SYNTAX_TEXTS: Readonly<Record<string, string>> = {
  TAB_AS_INDENT: 'the line is indented with a tab; YAML needs spaces',
  MULTIPLE_DOCS: 'a second document begins here; a state file has only one',
  MULTILINE_IMPLICIT_KEY: 'expected "name: value", with a space after the colon',
  BAD_ALIAS: 'a value that begins with * or & needs quotes',
  TAG_RESOLVE_FAILED: 'a value that begins with ! needs quotes',
  UNEXPECTED_TOKEN: 'unexpected text; check the indentation, quotes and brackets',
  BLOCK_AS_IMPLICIT_KEY: 'check the indentation of this line and the next, and quote a value that contains ": "',
};

/** Causes of a syntax error that come with text from a web page or another language. */
const PASTED_TEXTS: readonly (readonly [sign: RegExp, text: string])[] = [
  [/^\s*`{3}/, 'remove the Markdown fence around the content'],
  [/^\s*\/[/*]/, 'a comment must begin with #'],
  [/\u00a0/, 'the line has a no-break space; use plain spaces'],
];

export type Path = readonly PropertyKey[];

/** A parsed YAML or JSON file, which knows the lines of its values and collects the problems that are found in it. */
export class SourceFile {
  readonly path: string;
  readonly content: unknown;
  readonly #document: Document;
  readonly #lines = new LineCounter();
  readonly #pairs = new Map<YAMLMap, Map<string, Pair>>();
  readonly #problems: { readonly line: number; readonly text: string }[] = [];

  /** @throws BrokerError RMQ-1036. */
  constructor(path: string, bytes: Uint8Array) {
    this.path = path;
    const text = textOf(bytes)
      .replace(/\r*\n|\r/g, '\n')
      .replace(/^\ufeff+/gm, '');
    if (text.includes('\0')) this.report(1, 'the file is not UTF-8 text; save it as UTF-8');
    this.stopIfInvalid();
    // The library's search for repeated keys takes quadratic time.
    const options = { lineCounter: this.#lines, prettyErrors: false, merge: true, stringKeys: true, uniqueKeys: false };
    this.#document = parseDocument(text, options);
    // Later syntax errors mostly follow from the first.
    for (const { pos, code, message } of [...this.#document.errors, ...this.#document.warnings].slice(0, 1)) {
      const { line } = this.#lines.linePos(pos[0]);
      const lineText = text.split('\n', line)[line - 1] ?? '';
      this.report(line, PASTED_TEXTS.find(([sign]) => sign.test(lineText))?.[1] ?? SYNTAX_TEXTS[code] ?? message);
    }
    this.stopIfInvalid();
    this.#checkNodes(isUtf8(bytes));
    this.stopIfInvalid();
    try {
      this.content = this.#document.toJS({ maxAliasCount: ALIASES_MAX });
    } catch (error) {
      this.report(1, describeError(error));
    }
    this.stopIfInvalid();
  }

  /** The line of a value, or of the closest value around it that the file has. */
  lineOf(path: Path): number {
    return this.#lineOfNode(this.#find(path).place);
  }

  /** The characters of a number or boolean as they were typed, such as `007` or `1.10`. */
  spellingOf(path: Path): string | undefined {
    const { node } = this.#find(path);
    return isScalar(node) && node.value !== null ? node.source : undefined;
  }

  report(line: number, text: string): void {
    this.#problems.push({ line, text });
  }

  /** @throws BrokerError RMQ-1036 with the problems that were reported. */
  stopIfInvalid(): void {
    if (this.#problems.length === 0) return;
    const name = this.path === '-' ? 'standard input' : this.path;
    const sorted = this.#problems.sort((left, right) => left.line - right.line);
    const rows = sorted.slice(0, PROBLEMS_SHOWN_MAX).map(({ line, text }) => printable(`${name}${line === 0 ? '' : `:${line}`}: ${text}`));
    if (sorted.length > rows.length) rows.push(`and ${sorted.length - rows.length} more`);
    throw new BrokerError('RMQ-1036', `(nothing was changed):\n  ${rows.join('\n  ')}`, { cure: 'Correct the file and try again' });
  }

  #checkNodes(isValidUtf8: boolean): void {
    const anchors = new Map<string, unknown>();
    visit(this.#document, (_key, node, ancestors) => {
      const report = (text: string, at: unknown = node): void => this.report(this.#lineOfNode(at), text);
      if (isNode(node) && node.anchor !== undefined) anchors.set(node.anchor, node);
      if (isAlias(node) && !anchors.has(node.source)) report('this alias has no anchor; a value that begins with * needs quotes');
      if (isAlias(node) && ancestors.some((one) => one === anchors.get(node.source))) report('this alias contains itself');
      if (isScalar(node) && !isValidUtf8 && !isReadable(node.source ?? ''))
        report('the text is not UTF-8 (it may be Latin-1 or Windows-1252); save the file as UTF-8');
      if (isScalar(node) && node.type === 'PLAIN' && /^[\u00a0\u200b‘“„]|[\u00a0\u200b]$/.test(node.source ?? ''))
        report('the line has typographic quotes, or a no-break or invisible space; use plain quotes and spaces');
      if (!isMap(node)) return;
      const pairs = new Map<string, Pair>();
      for (const pair of node.items) {
        const key = String(pair.key);
        if (pairs.has(key)) report(`"${key}" is already defined in line ${this.#lineOfNode(pairs.get(key)?.key)}`, pair.key);
        pairs.set(key, pair);
      }
      this.#pairs.set(node, pairs);
    });
  }

  #find(path: Path): { readonly node: unknown; readonly place: unknown } {
    let node: unknown = this.#document.contents;
    let place = node;
    for (const key of path) {
      const pair = this.#pairIn(node, String(key));
      const child = isSeq(node) ? node.items[Number(key)] : pair?.value;
      place = pair?.key ?? child ?? place;
      node = this.#resolved(child);
    }
    return { node, place };
  }

  #pairIn(node: unknown, key: string): Pair | undefined {
    const pairs = isMap(node) ? this.#pairs.get(node) : undefined;
    return pairs && (pairs.get(key) ?? this.#pairIn(this.#resolved(pairs.get('<<')?.value), key));
  }

  #resolved(node: unknown): unknown {
    return isAlias(node) ? node.resolve(this.#document) : node;
  }

  #lineOfNode(node: unknown): number {
    return Math.max(1, this.#lines.linePos((isNode(node) && node.range?.[0]) || 0).line);
  }
}

/** Reads a file or a pipe. @param path `-` is standard input. @returns its bytes, or why it cannot be read. */
export async function readLimited(path: string, bytesMax: number): Promise<Buffer | string> {
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    for await (const chunk of path === '-' ? process.stdin : createReadStream(path)) {
      chunks.push(chunk);
      length += chunk.length;
      if (length > bytesMax) return `${path} is larger than ${bytesMax} bytes`;
    }
  } catch (error) {
    const causes: Readonly<Record<string, string>> = { ENOENT: 'no such file', EACCES: 'permission denied', EISDIR: 'it is a directory' };
    return `cannot read ${path}: ${causes[systemCodeOf(error)] ?? systemCodeOf(error)}`;
  }
  return Buffer.concat(chunks);
}

export async function openSourceFile(path: string): Promise<SourceFile> {
  const bytes = await readLimited(path, FILE_BYTES_MAX);
  if (typeof bytes === 'string') throw new BrokerError('RMQ-1036', `(${bytes})`, { cure: 'Check the path of the state file' });
  return new SourceFile(path, bytes);
}
