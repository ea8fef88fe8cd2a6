import { Option } from 'commander';
import type { SettingsInput } from '../settings/parse.js';

/* The options that robust-server and robust-ctl have in common. */

export interface SettingsFlags {
  readonly config?: string | undefined;
  readonly dataPath?: string;
  readonly set?: readonly string[];
}

export const CONFIG_HELP = 'settings file; default: $ROBUST_MQ_CONFIG, or /etc/robustmq/server.toml in a system installation';

/** Each of these has a value, and may stand before the command. */
const LEADING_OPTION = /^(--(config|data-path|set|output|context|server|api-token-file|ca-file|tenant)(=|$)|-o)/;

export function settingsOptions(): Option[] {
  return [new Option('--config <file>', CONFIG_HELP), new Option('--data-path <directory>', 'data_path of the broker'), setOption()];
}

export function setOption(): Option {
  return new Option('--set <section.key=value>', 'override a setting; may be repeated').argParser(appendTo);
}

export function outputOption(): Option {
  return new Option('-o, --output <format>', 'output format').choices(['table', 'json']).default('table');
}

export function inputOf({ config, dataPath, set = [] }: SettingsFlags): Pick<SettingsInput, 'configPath' | 'assignments'> {
  return { configPath: config ?? null, assignments: dataPath === undefined ? set : [...set, `data_path=${dataPath}`] };
}

/** Splits a line into its leading words, the shared options before or between them, and the rest from the first other option on. */
export function splitLine(args: readonly string[]): Record<'words' | 'options' | 'rest', string[]> {
  const words: string[] = [];
  const options: string[] = [];
  const rest = [...args];
  while (rest.length > 0) {
    if (!rest[0].startsWith('-')) words.push(...rest.splice(0, 1));
    else if (LEADING_OPTION.test(rest[0])) options.push(...rest.splice(0, /=|^-o./.test(rest[0]) ? 1 : 2));
    else if (rest[0] === '--yes' || rest[0] === '-y') options.push(...rest.splice(0, 1));
    else break;
  }
  return { words, options, rest };
}

function appendTo(value: string, previous: readonly string[] | undefined): readonly string[] {
  return [...(previous ?? []), value];
}
