import { accessSync, constants, existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { stringify } from 'smol-toml';
import { writeDurableFile } from '../../../base/durable-file.js';
import { contradictionsIn } from '../../../settings/contradictions.js';
import { SETTINGS_SCHEMA } from '../../../settings/schema.js';
import type { Step } from './changes.js';
import { inputError, readText, withPath } from './input-files.js';
import type { ImportPlan, Table } from './plan.js';

/** Returns the first reason for which the broker would refuse the settings, or null. */
export function faultOfSettings(settings: Table): string | null {
  const { data, error } = SETTINGS_SCHEMA.safeParse(settings);
  if (data === undefined) return `${error.issues[0].path.join('.')}: ${error.issues[0].message}`;
  return contradictionsIn(data).at(0)?.join(': ') ?? null;
}

/** The file names the data directory, because its listeners would be unprotected on a directory without the imported rules. */
export function settingsStep(plan: ImportPlan, path: string, dataPath: string, mayReplace: boolean): Step {
  const settings = { data_path: dataPath, ...plan.settings };
  const fault = faultOfSettings(settings);
  if (fault !== null) throw inputError('the translated settings', fault);
  const text = `# Imported from ${plan.product}. The users and access rules are stored in data_path.\n${stringify(settings).trimEnd()}\n`;
  if (existsSync(path)) {
    if (readText(path) === text) return [];
    if (mayReplace) plan.note('differs', path, 'the existing file is replaced');
    else plan.note('conflict', path, 'the file exists with other content; name another one with --settings, or pass --replace');
  }
  return [async () => writeDurableFile(path, text)];
}

export function checkWritable(path: string): void {
  const directory = dirname(resolve(path));
  withPath(`the directory for --settings, ${directory}`, () => accessSync(directory, constants.W_OK));
}
