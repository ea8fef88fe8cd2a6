import { nearest } from '../../base/nearest.js';
import { verbsOf } from './command-tree.js';
import { standardVerbsOf } from './standard-verbs.js';
import type { VerbGroup } from './verb.js';

const SUGGESTIONS_MAX = 3;
const SERVER_COMMANDS = ['start', 'stop', 'restart', 'health', 'reload', 'check', 'restore', 'demo-cluster'];

/** Lines whose meaning cannot be derived from their spelling. */
const POINTERS: ReadonlyMap<string, readonly string[]> = new Map([
  ['status', ['robust-ctl overview', 'robust-ctl cluster status', 'robust-server status']],
  ['login', ['robust-ctl context create']],
  ['whoami', ['robust-ctl context show']],
  ['version', ['robust-ctl --version']],
  ['cluster show', ['robust-ctl cluster status']],
  ['node list', ['robust-ctl cluster members']],
  ['client delete', ['robust-ctl client disconnect']],
  ['operator update', ['robust-ctl operator passwd', 'robust-ctl operator role']],
]);

/** The words of other tools. */
const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ['topic', 'stream'],
  ['topics', 'stream'],
  ['connector', 'sink'],
  ['ls', 'list'],
  ['get', 'show'],
  ['info', 'show'],
  ['new', 'create'],
  ['alter', 'update'],
  ['edit', 'update'],
  ['rm', 'delete'],
  ['del', 'delete'],
  ['consume', 'tail'],
]);

/** The commands that the user may have meant. None is ever run in place of the typed one. @param depth of the first unknown word. */
export function suggestionsFor(tree: VerbGroup, words: readonly string[], depth: number): readonly string[] {
  const pointer = POINTERS.get(words.slice(0, depth + 1).join(' '));
  if (pointer !== undefined) return pointer;
  if (SERVER_COMMANDS.includes(words[0])) return [`robust-server ${words[0]}`];
  const commands = verbsOf(tree).map((command) => command.words);
  const known = words.slice(0, depth);
  const siblings = commands.filter((command) => known.every((word, at) => command[at] === word)).map((command) => command[depth]);
  const spelt = words[depth] === 'show' && siblings.includes('list') ? 'list' : nearest(words[depth], siblings);
  const corrected = spelt === null ? [] : [...known, spelt];
  const [next, unknown] = [words.slice(depth + 1, depth + 2), words[depth]];
  const attempts = [[...known, unknown, ...next], [...known, unknown], ...(spelt === null ? [] : [[...corrected, ...next]])];
  for (const attempt of attempts) {
    const found = commandsWith(commands, attempt);
    if (found.length > 0) return found.slice(0, SUGGESTIONS_MAX).map((line) => `robust-ctl ${line}`);
  }
  return spelt === null ? [] : [`robust-ctl ${corrected.join(' ')}`];
}

/** The shortest commands or groups that have all the words, in any order. */
function commandsWith(commands: readonly (readonly string[])[], words: readonly string[]): string[] {
  const meanings = words.map((word) => [word, word.replace(/s$/, ''), SYNONYMS.get(word), ...standardVerbsOf(word)]);
  const found = commands.flatMap((command) => {
    const places = meanings.map((meaning) => command.findIndex((word) => meaning.includes(word)));
    return places.includes(-1) ? [] : [command.slice(0, Math.max(...places) + 1)];
  });
  const shortest = Math.min(...found.map(({ length }) => length));
  return [...new Set(found.filter(({ length }) => length === shortest).map((command) => command.join(' ')))];
}
