import { USER_DELETE, USER_PUT } from '../../../../admin/questions/mqtt-access.js';
import type { AnswerOf, AskOf } from '../../../../admin/questions/question.js';
import { STATE_PERMISSION, STATE_USER_TAGS, type STATE_USERS } from '../../../../admin/questions/state.js';
import { BrokerError } from '../../../../base/errors.js';
import type { Command } from '../../../../metadata/catalogue/commands.js';
import type { AskedNode } from '../answers/answerer.js';
import type { AnswerQuestion } from './rehearsal.js';

const OPERATIONS = [
  ['users', USER_PUT.name],
  ['tags', STATE_USER_TAGS.name],
  ['permissions', STATE_PERMISSION.name],
  ['deletedUsers', USER_DELETE.name],
] as const;

/**
 * Applies the lists in order, and stops at the first refusal. A user may be refused because another operator has just created that name, and
 * that account must not get the tags of the next list.
 */
export async function putUsers(
  node: AskedNode,
  ask: AskOf<typeof STATE_USERS>,
  answer: AnswerQuestion,
): Promise<AnswerOf<typeof STATE_USERS>> {
  for (const [list, operation] of OPERATIONS) {
    const refusals = await answerTogether(node, ask[list], (shared, fields) => answer(shared, operation, fields));
    for (const [index, refusal] of refusals.entries())
      if (refusal !== null) return { refusal: { list, index, code: refusal.code, message: refusal.line } };
  }
  return {};
}

/** Answers the requests as usual, but puts their commands into one entry of the log. Deleting a missing user counts as success. */
async function answerTogether(
  node: AskedNode,
  requests: readonly object[],
  answer: (node: AskedNode, fields: object) => Promise<object>,
): Promise<(BrokerError | null)[]> {
  const commands: Command[] = [];
  const committed = Promise.withResolvers<Awaited<ReturnType<AskedNode['changeCatalogue']>>>();
  const endings: Promise<unknown>[] = [];
  for (const fields of requests) {
    const asked = Promise.withResolvers<void>();
    let isGone = false;
    const changeCatalogue: AskedNode['changeCatalogue'] = async (own) => {
      const end = commands.push(...own);
      asked.resolve();
      const outcomes = (await committed.promise).slice(end - own.length, end);
      isGone = outcomes.every((outcome, at) => !outcome.isOk && outcome.code === 'not-found' && own[at].kind.startsWith('delete-'));
      return outcomes;
    };
    const ending = answer({ ...node, changeCatalogue }, fields).then(
      () => null,
      (error: unknown) => (isGone ? null : error),
    );
    endings.push(ending);
    await Promise.race([asked.promise, ending]);
  }
  if (commands.length > 0) committed.resolve(node.changeCatalogue(commands));
  return (await Promise.all(endings)).map((error) => {
    if (error === null || error instanceof BrokerError) return error;
    throw error;
  });
}
