import { type SettingFact, settingFacts } from '../settings/reference.js';
import { EXIT } from './command-line.js';

/** Prints what the schema says of settings whose name or meaning has all of the words. @returns the exit code. */
export function listSettings(words: readonly string[], output: 'table' | 'json'): number {
  const wanted = words.map((word) => word.toLowerCase());
  const facts = settingFacts().filter(({ path, meaning }) => wanted.every((word) => `${path} ${meaning}`.toLowerCase().includes(word)));
  if (facts.length === 0) {
    process.stderr.write('No setting matches. `robust-server settings` lists all settings.\n');
    return EXIT.failure;
  }
  process.stdout.write(output === 'json' ? `${JSON.stringify(facts, null, 2)}\n` : facts.map(settingText).join('\n'));
  return EXIT.ok;
}

function settingText({ path, types, form, defaults, change, meaning }: SettingFact): string {
  const usual = defaults.length === 0 ? 'required' : `default ${defaults.join(' or ')}`;
  const only = types.length === 0 ? '' : `  only for ${types.join(', ')}\n`;
  return `${path}\n  ${meaning}.\n  ${form}; ${usual}; takes effect ${change}\n${only}`;
}
