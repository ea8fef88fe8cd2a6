import { prepareAs } from './upserts.js';
import type { Verb, VerbGroup } from './verb.js';

/* Every kind of object has the verbs list, show, create, update and delete. Other verbs with these meanings stay as aliases. */

const STANDARD_VERBS: ReadonlyMap<string, readonly string[]> = new Map([
  ['describe', ['show']],
  ['add', ['create']],
  ['declare', ['create']],
  ['register', ['create']],
  ['start', ['create']],
  ['set', ['create', 'update']],
  ['put', ['create', 'update']],
  ['change', ['update']],
  ['configure', ['update']],
  ['remove', ['delete']],
  ['cancel', ['delete']],
]);

export function standardVerbsOf(word: string): readonly string[] {
  return STANDARD_VERBS.get(word) ?? [];
}

/** Gives each command its standard verb, unless another command of the group has it. The aliases come last in the help. */
export function withStandardVerbs(group: VerbGroup): VerbGroup {
  const taken = new Set(group.verbs.map(({ verb }) => verb));
  const aliases: Verb[] = [];
  const verbs = group.verbs.flatMap((page) => {
    const names = standardVerbsOf(page.verb).filter((name) => !taken.has(name));
    if (names.length === 0) return [page];
    for (const name of names) taken.add(name);
    aliases.push(page.exists === undefined ? { ...page, summary: `Same as ${names.join(' and ')}` } : page);
    return names.map((name) => renamed(page, name));
  });
  return { ...group, verbs: [...verbs, ...aliases], groups: (group.groups ?? []).map(withStandardVerbs) };
}

function renamed(page: Verb, verb: string): Verb {
  const rename = (example: string): string => example.replace(` ${page.verb}`, ` ${verb}`);
  return {
    ...page,
    verb,
    summary:
      page.exists === undefined ? page.summary : `Like ${page.verb}, but only if it ${verb === 'create' ? 'does not exist' : 'exists'}`,
    form: () => {
      const form = page.form();
      const [first, ...others] = form.examples;
      return { ...form, prepare: prepareAs(verb, page, form), examples: [rename(first), ...others.map(rename)] };
    },
  };
}
