import {
  AUTH_SOURCE_LIST,
  AUTH_SOURCE_TEST,
  type AuthSourceAnswer,
  type AuthSourceRow,
  type AuthSourceTestAsk,
} from '../../../../admin/questions/auth-sources.js';
import type { Page, PageAsk } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import type { SourceStatus } from '../../../serving/auth/orders.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { pageOfAll } from './pages.js';

/* The authentication sources of this node. */

async function listSources({ about }: AskedNode, ask: PageAsk): Promise<Page<AuthSourceRow>> {
  const { settings, sources } = about();
  const types = new Map(settings.auth.sources.map(({ name, type }) => [name, type]));
  const names = [...new Set([...Object.keys(sources), ...types.keys()])];
  return pageOfAll(
    names.map((name) => sourceRow(name, types.get(name) ?? name, sources[name])),
    ask,
  );
}

function sourceRow(name: string, type: string, status: SourceStatus | undefined): AuthSourceRow {
  const { isDown = false, pending = 0, success = 0, failure = 0, ignored = 0, errors = 0, timeouts = 0 } = status ?? {};
  const { answered = 0, latencyMsSum = 0, latencyMsMax = 0, lastProblem = null } = status ?? {};
  return {
    ...{ name, type, state: status === undefined ? 'idle' : isDown ? 'down' : 'up', backlog: pending },
    ...{ succeeded: success, failed: failure, ignored, errors, timeouts },
    latencyMsAverage: answered === 0 ? null : latencyMsSum / answered,
    latencyMsMax: answered === 0 ? null : latencyMsMax,
    ...{ lastFault: lastProblem?.why ?? '', lastFaultAtMs: lastProblem?.atMs ?? null },
  };
}

async function testSource({ about }: AskedNode, { name, user, tenant, clientId, password }: AuthSourceTestAsk): Promise<AuthSourceAnswer> {
  const result = await about().testSource(name, {
    ...{ protocol: 'mqtt', tenant, clientId, userName: user, password: password === null ? null : Uint8Array.from(Buffer.from(password)) },
    ...{ listener: '', address: '', port: 0, isEncrypted: true, certificate: null, pskIdentity: '' },
  });
  if (result !== null) return result;
  throw new BrokerError('RMQ-1023', `(authentication source "${name}" is not in use)`, { cure: 'Add it to auth.chain' });
}

export const CONNECTOR_ANSWERS: readonly Answerer[] = [answerer(AUTH_SOURCE_LIST, listSources), answerer(AUTH_SOURCE_TEST, testSource)];
