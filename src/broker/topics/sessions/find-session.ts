import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';

/**
 * Finds a session for an operator's question, which goes to all shards. The session's home wakes it if it sleeps, so the shard that holds
 * it then finds it. Call this within a turn; `use` runs within a turn too.
 */
export function withSession<Result>(
  context: ShardContext,
  key: string,
  use: (session: Session | undefined) => Result | Promise<Result>,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const answer = (): void => {
      try {
        resolve(use(context.sessions.get(key)));
      } catch (error) {
        reject(error); // This may be the turn of another shard's answer, which must not fail with the question.
      }
    };
    context.homes.whenAwake(key, () => {
      const session = context.sessions.get(key);
      if (session !== undefined) context.holder.offline.keepAwake(session);
      if (session === undefined || session.connection !== null) answer();
      else session.whenArrived(answer);
    });
  });
}
