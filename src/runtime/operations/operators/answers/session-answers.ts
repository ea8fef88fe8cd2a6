import {
  SESSION_DELETE,
  SESSION_LIST,
  SESSION_PAGE,
  SESSION_SHOW,
  SESSIONS,
  type SessionRow,
  type SessionsAsk,
} from '../../../../admin/questions/mqtt-sessions.js';
import type { CountedPage } from '../../../../admin/questions/question.js';
import { sessionKey } from '../../../../base/tenant-names.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { cursorInOrder, placeInOrder } from './pages.js';
import { requireFeature } from './require-feature.js';

async function listSessions(node: AskedNode, { after: cursor, ...ask }: SessionsAsk): Promise<CountedPage<SessionRow>> {
  const { limit, sort, state } = ask;
  if (state !== '' || sort === 'lastSeen') requireFeature(node, 'last-seen', state === '' ? 'sort' : 'state');
  const { after, afterValue } = placeInOrder(cursor, sort === 'name');
  const { sessions, total, silent } = SESSION_LIST.parse(await node.sessions.list({ ...ask, after, afterValue }));
  const last = sessions.at(-1);
  const next = sessions.length === limit && last !== undefined ? cursorInOrder(last.rank ?? 0, last.key) : null;
  return { items: sessions.map(({ rank: _, ...row }) => row), next, total, silent };
}

export const SESSION_ANSWERS: readonly Answerer[] = [
  answerer(SESSIONS, listSessions),
  answerer(SESSION_SHOW, async (node, { tenant, clientId }) => SESSION_PAGE.parse(await node.sessions.show(sessionKey(tenant, clientId)))),
  answerer(SESSION_DELETE, async (node, { tenant, clientId }) => {
    await node.sessions.delete(sessionKey(tenant, clientId));
    return { clientId };
  }),
];
