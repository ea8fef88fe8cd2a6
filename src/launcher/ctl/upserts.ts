import type { Page, PageAsk, Question } from '../../admin/questions/question.js';
import { BrokerError } from '../../base/errors.js';
import { readList } from './pages.js';
import type { RunCall, Verb, VerbForm } from './verb.js';

/*
  `put` and `set` write an object whether or not it exists. As `create` and `update` they look first, so that a mistaken name neither
  replaces an object nor makes a second one. The lookup and the write are two requests, so this does not guard against concurrent commands.
*/

/** Returns whether the list has a row with this filter that also passes `matches`. */
export async function isListed<A extends PageAsk, Row>(
  call: RunCall,
  list: Question<A, Page<Row>>,
  filter: Partial<A>,
  matches: (row: Row) => boolean = () => true,
): Promise<boolean> {
  // The broker fills in the defaults of the other fields.
  const ask = { ...filter, limit: Number.MAX_SAFE_INTEGER } as A;
  return (await readList(call, list, ask)).items.some(matches);
}

/** Returns the `prepare` of a command that runs under the standard verb `name`. */
export function prepareAs(name: string, { verb, exists }: Verb, { prepare }: VerbForm): VerbForm['prepare'] {
  if (exists === undefined) return prepare;
  return (args, flags) => {
    const run = prepare(args, flags);
    if (typeof run === 'string') return run;
    return async (call) => {
      const isThere = await exists(call, args, flags);
      if (isThere && name === 'create')
        throw new BrokerError('RMQ-1030', '(it exists already; nothing was changed)', {
          cure: `Use \`update\` or \`${verb}\` to change it`,
        });
      if (!isThere && name === 'update')
        throw new BrokerError('RMQ-1023', '(there is nothing to update)', { cure: `Check the name, or use \`create\` or \`${verb}\`` });
      return await run(call);
    };
  };
}
