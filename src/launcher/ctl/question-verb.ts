import { InvalidArgumentError, type Option } from 'commander';
import type { AnyQuestion, Page, PageAsk, Question } from '../../admin/questions/question.js';
import { BrokerError } from '../../base/errors.js';
import { EXIT } from '../command-line.js';
import { answerText, type Column, tableText } from './answer-text.js';
import { json, printable } from './columns.js';
import { warnOfSilence } from './node-client.js';
import { showRows } from './pages.js';
import { choicesOf, type Field, type FieldFlag, fieldsOf, flagOf, hasType, parseField, wordsOf } from './question-fields.js';
import { secretFileOption, secretIn } from './secret-flags.js';
import { confirm } from './terminal.js';
import { type ExistenceCheck, limit, type RunCall, type Verb, type VerbForm, yes } from './verb.js';

/*
  A command of robust-ctl that is derived from a question:

    summary, field descriptions      help
    required fields                  arguments
    other fields                     flags: `clientId` is `--client-id`
    secret fields                    also a file: `payload` is `--payload-file`
    `after` and `limit`              `--limit`; pages are read until that many rows have arrived
    the HTTP method DELETE           a confirmation, and `--yes`
    the answer                       a table or a list of facts (answer-text.ts), or JSON
*/

/** What a command may do differently from the derived one. Everything is optional. */
export interface Layout<A, R> {
  /** More help than the question's summary. */
  readonly description?: string;
  /** The fields that are arguments, in their order. */
  readonly args?: readonly (keyof A & string)[];
  /** Other spellings of flags, in commander's form. Null leaves a field at its default. */
  readonly flags?: { readonly [Name in keyof A]?: string | null };
  /** Without `robust-ctl`. */
  readonly examples?: readonly [string, ...string[]];
  /** The question to confirm; null for a deletion that needs none. */
  readonly confirm?: ((ask: A) => string) | null;
  readonly columns?: R extends Page<infer Row> ? readonly Column<Row>[] : never;
  /** The text of an answer that is not a page. */
  readonly text?: (answer: R, ask: A) => string;
  /** The part of the answer that `-o json` prints. */
  readonly json?: (answer: R) => unknown;
  /** Gets the answer in another way than by one request. */
  readonly request?: (call: RunCall, ask: A) => Promise<R>;
  readonly hasFailed?: (answer: R) => boolean;
  readonly exists?: ExistenceCheck;
}

interface Inputs {
  readonly args: readonly Field[];
  readonly flags: readonly FieldFlag[];
  /** The secret fields, which may come from a file instead of their argument or flag. */
  readonly files: readonly { readonly field: Field; readonly option: Option }[];
  readonly isPaged: boolean;
}

/** @param words the whole command, without `robust-ctl`: `mqtt delayed list`. */
export function questionVerb<A extends object, R extends object>(words: string, question: Question<A, R>, layout: Layout<A, R> = {}): Verb {
  const summary = imperative(question.summary);
  return {
    verb: words.slice(words.lastIndexOf(' ') + 1),
    summary,
    covers: [question],
    exists: layout.exists,
    form: (): VerbForm => {
      const inputs = inputsOf(question, layout);
      const isAsked = layout.confirm === undefined ? question.http?.method === 'DELETE' : layout.confirm !== null;
      return {
        description: layout.description === undefined ? summary : `${summary}. ${layout.description}`,
        args: inputs.args.map(argumentOf),
        options: [
          ...(inputs.isPaged ? [limit()] : []),
          ...[...inputs.flags, ...inputs.files].map(({ option }) => option),
          ...(isAsked ? [yes()] : []),
        ],
        examples: layout.examples ?? examplesOf(words, inputs.args),
        prepare: (texts, flags) => {
          const given = argumentsOf(inputs.args, texts);
          if (typeof given === 'string') return given;
          const fault = faultOfFiles(inputs, given, flags);
          if (fault !== null) return fault;
          return async (call) => {
            const ask = {
              ...given,
              ...Object.fromEntries(inputs.flags.map(({ field, read }) => [field, read(flags)])),
              ...secretsIn(inputs, flags),
            };
            const checked = check(question, ask, inputs);
            const prompt = (): string => layout.confirm?.(checked) ?? `${summary} (${texts.join(' ')})?`.replace(' ()', '');
            if (isAsked) await confirm(call.terminal, flags.yes === true, printable(prompt()));
            if (inputs.isPaged) return await showPages(call, question, { ...ask, after: '', limit: Number(flags.limit) }, layout.columns);
            return await showAnswer(call, question, ask, checked, layout);
          };
        },
      };
    },
  };
}

/** The same for a question whose types are not known. */
export function derivedVerb(words: string, question: AnyQuestion): Verb {
  return questionVerb(words, question as Question<object, object>);
}

function inputsOf<A, R>(question: AnyQuestion, layout: Layout<A, R>): Inputs {
  const all = fieldsOf(question);
  const isPaged = ['after', 'limit'].every((name) => all.some((field) => field.name === name)) && endsSomewhere(question);
  const fields = all.filter(({ name }) => !isPaged || (name !== 'after' && name !== 'limit'));
  const names: readonly string[] =
    layout.args ?? fields.filter(({ name, isRequired }) => isRequired && name !== 'password').map(({ name }) => name);
  const spellings: Readonly<Record<string, string | null | undefined>> = layout.flags ?? {};
  const offered = fields.filter(({ name }) => spellings[name] !== null);
  const flags = offered
    .filter(({ name }) => !names.includes(name))
    .map((field) => flagOf({ ...field, isRequired: field.isRequired && !hasFile(field) }, spellings[field.name] ?? undefined));
  const files = offered.filter(hasFile).map((field) => {
    const rivals = flags.filter((flag) => flag.field === field.name).map(({ option }) => option.attributeName());
    return { field, option: secretFileOption(field).conflicts(rivals) };
  });
  return { args: names.flatMap((name) => fields.filter((field) => field.name === name)), flags, files, isPaged };
}

/** The only flag of a password is already a file. */
function hasFile({ name, schema, isSecret }: Field): boolean {
  return isSecret && name !== 'password' && !hasType(schema, 'boolean');
}

function faultOfFiles({ args, files }: Inputs, given: object, flags: Readonly<Record<string, unknown>>): string | null {
  const fromInput = Object.entries(flags).filter(([name, value]) => name.endsWith('File') && value === '-');
  if (fromInput.length > 1) return 'only one option can read standard input';
  for (const { field, option } of files.filter((file) => args.includes(file.field))) {
    const sources = Number(field.name in given) + Number(option.attributeName() in flags);
    if (sources > 1 || (sources === 0 && field.isRequired)) return `pass either the ${wordsOf(field.name)} or ${option.long}`;
  }
  return null;
}

function secretsIn({ files }: Inputs, flags: Readonly<Record<string, unknown>>): object {
  const given = files.filter(({ option }) => option.attributeName() in flags);
  return Object.fromEntries(given.map(({ field, option }) => [field.name, secretIn(field, String(flags[option.attributeName()]))]));
}

/** Tells a list with a last page from a question that reads on without end, such as the records of a stream. */
function endsSomewhere({ answers }: AnyQuestion): boolean {
  const { error } = answers.safeParse({ items: [], next: null, silent: [] });
  return error?.issues.every(({ path }) => path[0] !== 'next') ?? true;
}

function argumentOf({ name, schema, isRequired, isSecret }: Field, at: number, all: readonly Field[]): string {
  const text = choicesOf(schema).join('|') || wordsOf(name);
  const mayBeFile = isSecret && at === all.length - 1;
  return isRequired && !mayBeFile ? `<${text}>` : `[${text}]`;
}

/** @returns the fields, or a usage error. */
function argumentsOf(args: readonly Field[], texts: readonly string[]): object | string {
  const given: Record<string, unknown> = {};
  for (const [at, text] of texts.entries()) {
    const { name, schema } = args[at];
    try {
      given[name] = parseField(schema, text);
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      return `the ${wordsOf(name)} '${text}' is invalid. ${error.message}`;
    }
  }
  return given;
}

/** Checks before the user is asked to confirm, and names the flag instead of the field. @throws BrokerError RMQ-1036. */
function check<A extends object>({ asks }: Question<A, object>, ask: object, { flags }: Inputs): A {
  const { data, error } = asks.safeParse(ask);
  if (error === undefined) return data;
  const faults = error.issues.map(({ path: [field = ''], message }) => {
    const name = flags.find((flag) => flag.field === field)?.option.long ?? wordsOf(String(field));
    return `${name === '' ? '' : `${name}: `}${message.replace(/^Invalid input: /, '')}`;
  });
  throw new BrokerError('RMQ-1036', `(${faults.join('; ')})`);
}

/** The schema has shown that the question has pages; the compiler cannot follow that. */
function showPages(call: RunCall, question: AnyQuestion, ask: PageAsk, layout: unknown): Promise<number> {
  const columns = layout as readonly Column<object>[] | undefined;
  return showRows(call, question as Question<PageAsk, Page<object>>, ask, (rows) => tableText(rows, columns));
}

/** Sends the fields as they were typed: a schema that converts them, such as that of a duration, must do so only once. */
async function showAnswer<A extends object, R extends object>(
  call: RunCall,
  question: Question<A, R>,
  ask: object,
  checked: A,
  layout: Layout<A, R>,
): Promise<number> {
  const { node, form, terminal } = call;
  const answer = await (layout.request?.(call, checked) ?? node.ask({ verb: 'ask', question: question.name, ask }, question.answers));
  await terminal.out(form === 'json' ? json(layout.json?.(answer) ?? answer) : (layout.text?.(answer, checked) ?? answerText(answer)));
  const silent = 'silent' in answer && Array.isArray(answer.silent) ? answer.silent : [];
  const silentNames = 'silentNames' in answer && Array.isArray(answer.silentNames) ? answer.silentNames : undefined;
  const isIncomplete = layout.hasFailed === undefined && warnOfSilence(terminal, { silent, silentNames });
  return isIncomplete || layout.hasFailed?.(answer) === true ? EXIT.failure : EXIT.ok;
}

function examplesOf(words: string, args: readonly Field[]): readonly [string, ...string[]] {
  const samples = args
    .filter(({ isRequired }) => isRequired)
    .map(({ name, schema }) => choicesOf(schema)[0] ?? (schema.type === 'integer' ? '1' : wordsOf(name).toUpperCase()));
  const line = [words, ...samples].join(' ');
  return [line, `${line} -o json`, `${line} --data-path ./data`];
}

/** The first word, and a second verb such as that of "and shows the result". */
const VERBS = /^\w+|(?<= (?:and|or) )[a-z]+s(?= (?:a|an|the|it|its|their|them|when|why)\b)/g;

/** The API describes ("Lists clients"), and help instructs ("List clients"). */
function imperative(summary: string): string {
  return summary.replace(VERBS, (word) => word.replace(/ies$/, 'y').replace(/(?<=sh|ch|ss|x)es$|(?<!s)s$/, ''));
}
