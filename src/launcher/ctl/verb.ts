import { InvalidArgumentError, Option } from 'commander';
import type { AnyQuestion } from '../../admin/questions/question.js';
import { type AmountScale, readAmount } from '../../settings/bare-numbers.js';
import { faultOfHost, plainHost } from '../../settings/hosts.js';
import type { SettingsInput } from '../../settings/parse.js';
import { ambiguityOfDuration, parseDuration } from '../../settings/units.js';
import type { CheckJournal, SaveBackup } from '../ports.js';
import type { NodeClient } from './node-client.js';
import type { Environment } from './remote/contexts.js';
import type { Terminal } from './terminal.js';

/*
  A command of robust-ctl: its arguments, its help, and what it does. Most are derived from a question (question-verb.ts). `verb` is for those that
  take several steps, read files or ask the user.
*/

/** What a verb works with. */
export interface RunCall {
  readonly node: NodeClient;
  readonly form: 'table' | 'json';
  readonly terminal: Terminal;
  readonly journal: CheckJournal;
  readonly saveBackup: SaveBackup;
  /** Where the broker's settings come from. */
  readonly input: SettingsInput;
  readonly environment: Environment;
}

/** For `put` and `set`: finds out whether the object exists. See upserts.ts. */
export type ExistenceCheck = (call: RunCall, args: readonly string[], flags: Readonly<Record<string, unknown>>) => Promise<boolean>;

/** F: its own flags, as commander names them. */
export interface VerbPlan<F extends object> {
  readonly verb: string;
  readonly summary: string;
  readonly description?: string;
  /** `<topic>` is needed, `[message]` is not. */
  readonly args: readonly string[];
  readonly options: readonly Option[];
  /** The command does not use `node`, and has no options that select a broker. */
  readonly isStandalone?: boolean;
  /** Without `robust-ctl`. */
  readonly examples: readonly [string, ...string[]];
  /** Questions that this command serves, so that they get no derived command. */
  readonly covers?: readonly AnyQuestion[];
  readonly exists?: ExistenceCheck;
  /** What is wrong with the arguments and flags together, in words; null: nothing. */
  readonly faultOf?: (args: readonly string[], flags: F) => string | null;
  /** @returns the exit code. */
  readonly run: (call: RunCall, args: readonly string[], flags: F) => Promise<number>;
}

/** The arguments, flags and help of a command. */
export interface VerbForm extends Pick<VerbPlan<never>, 'args' | 'options' | 'examples' | 'isStandalone'> {
  readonly description: string;
  /** @returns a usage error, or the function that runs the command. */
  readonly prepare: (args: readonly string[], flags: Readonly<Record<string, unknown>>) => string | ((call: RunCall) => Promise<number>);
}

export interface Verb {
  readonly verb: string;
  readonly summary: string;
  readonly covers: readonly AnyQuestion[];
  readonly exists?: ExistenceCheck | undefined;
  /** Called only when the command is run or its help is shown. */
  readonly form: () => VerbForm;
}

/** Verbs about one thing. */
export interface VerbGroup {
  readonly topic: string;
  readonly summary: string;
  readonly verbs: readonly Verb[];
  readonly groups?: readonly VerbGroup[];
}

export function verb<F extends object>({ verb: name, summary, covers = [], exists, faultOf, run, ...plan }: VerbPlan<F>): Verb {
  const prepare: VerbForm['prepare'] = (args, given) => {
    const flags = given as F; // Commander gives what `options` say.
    return faultOf?.(args, flags) ?? ((call) => run(call, args, flags));
  };
  return { verb: name, summary, covers, exists, form: () => ({ description: summary, ...plan, prepare }) };
}

/*
  Options that several verbs have. They are made anew for each: commander keeps values in them.
*/

export interface YesFlag {
  readonly yes?: boolean;
}

export function yes(): Option {
  return new Option('-y, --yes', 'do not ask for confirmation');
}

export interface TenantFlag {
  readonly tenant: string;
}

export function tenant(): Option {
  return new Option('--tenant <name>', 'tenant').default('default');
}

export interface LimitFlag {
  readonly limit: number;
}

export function limit(): Option {
  return new Option('--limit <count>', 'maximum number of entries to show').argParser(wholeNumber).default(100);
}

export function pattern(flags: string, what: string): Option {
  return new Option(flags, `only ${what} that match; * and ? are wildcards`).default('');
}

export function wholeNumber(text: string): number {
  const value = Number(text);
  if (!/^\d{1,15}$/.test(text) || !Number.isSafeInteger(value)) throw new InvalidArgumentError('Must be a whole number.');
  return value;
}

/** What somebody typed for a length of time or a size. */
export interface TypedAmount {
  /** Milliseconds or bytes. */
  readonly amount: number;
  /** How it was read, if that may surprise; else empty. */
  readonly warning: string;
}

/** By the same rule as settings: a number without a unit is refused where nobody can want it. @param example of how it is written. */
export function amountLike(example: string, scale: AmountScale): (text: string) => TypedAmount {
  return (text) => {
    if (scale.kind === 'duration') refuseAmbiguousDuration(text);
    const { amount, remark } = readAmount(text, scale);
    if (amount === null) throw new InvalidArgumentError(`Must be a ${scale.kind} such as ${example}.`);
    if (remark?.isFault === true) throw new InvalidArgumentError(`${text} ${remark.what}.`);
    return { amount, warning: remark === null ? '' : `${text} ${remark.what}` };
  };
}

/** Throws for `6M`, which may mean months or minutes. */
export function refuseAmbiguousDuration(text: string): void {
  const ambiguity = ambiguityOfDuration(text);
  if (ambiguity !== null) throw new InvalidArgumentError(`${ambiguity}.`);
}

/** The value of --host, beside which there is a --port. */
export function hostName(text: string): string {
  const fault = faultOfHost(plainHost(text), 'connect', '--host ', '--port ');
  if (fault !== null) throw new InvalidArgumentError(`${fault}.`);
  return plainHost(text);
}

/** Seconds, as a number or with a unit. */
export function wholeSeconds(text: string): number {
  refuseAmbiguousDuration(text);
  const ms = /[a-z]/i.test(text) ? parseDuration(text) : null;
  if (ms !== null && ms % 1000 !== 0) throw new InvalidArgumentError('Must be whole seconds.');
  return ms === null ? wholeNumber(text) : ms / 1000;
}

export function qosNumber(text: string): 0 | 1 | 2 {
  if (text === '0') return 0;
  if (text === '1') return 1;
  if (text === '2') return 2;
  throw new InvalidArgumentError('Must be 0, 1 or 2.');
}

/** May be repeated, and take several with commas between them. */
export function appendList(text: string, previous: readonly string[] | undefined): readonly string[] {
  return [...(previous ?? []), ...text.split(',').map((part) => part.trim())];
}
