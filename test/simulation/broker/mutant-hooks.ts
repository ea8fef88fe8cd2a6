import type { InitializeHook, LoadHook } from 'node:module';
import { mutate } from '../find-mutants.js';
import type { Mutant } from '../mutants.js';

/* Module hooks that plant one bug while its file is loaded. Nothing on the disk changes. */

const planted: Mutant[] = [];

/** The flags that make Node.js run a program with this bug. */
export function flagsFor(mutant: Mutant): string[] {
  const code = `import { register } from 'node:module'; register(${JSON.stringify(import.meta.url)}, { data: ${JSON.stringify(mutant)} });`;
  return ['--import', `data:text/javascript,${encodeURIComponent(code)}`];
}

export const initialize: InitializeHook<Mutant> = (mutant) => void planted.push(mutant);

export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context);
  const mutant = planted.find(({ file }) => url.endsWith(`/dist/${file}`));
  if (mutant === undefined) return loaded;
  const source = mutate(String(loaded.source), mutant);
  if (source === null) throw new Error(`the place of "${mutant.name}" is not in ${mutant.file} exactly once`);
  return { ...loaded, source };
};
