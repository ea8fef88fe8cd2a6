import { eachInSteps, PASS_STEP, type Task } from '../../../base/task.js';
import type { ShardContext } from '../context.js';
import type { Connection } from './connection.js';
import type { Session } from './session.js';

/*
  A shard may have hundreds of thousands of clients, so work for all of them is done in steps. A pass visits the clients that existed when it
  began. Its first step is taken at once, so a shard with few clients finishes it within the call.
*/

/** Visits the sessions in memory that have not ended before the pass reaches them. */
export function eachSession({ sessions }: Pick<ShardContext, 'sessions'>, visit: (session: Session) => void): Task {
  return eachInSteps([...sessions.values()], PASS_STEP, (session) => {
    if (!session.hasEnded) visit(session);
  });
}

/** Visits the connections of all protocols that have not been released before the pass reaches them. */
export function eachConnection({ connections }: Pick<ShardContext, 'connections'>, visit: (connection: Connection) => void): Task {
  return eachInSteps(connections.slice(), PASS_STEP, (connection) => {
    if (connection !== null && connections[connection.id] === connection) visit(connection);
  });
}
