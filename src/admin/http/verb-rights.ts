import { BrokerError } from '../../base/errors.js';
import { splitSessionKey } from '../../base/tenant-names.js';
import type { ControlAccess } from '../ports.js';
import { CLUSTER_SHOW } from '../questions/cluster.js';
import { SESSION_DELETE, SESSION_SHOW } from '../questions/mqtt-sessions.js';
import { NODE_SHOW } from '../questions/node.js';
import type { AnyQuestion } from '../questions/question.js';
import type { VerbRequest } from '../questions/socket-verbs.js';
import { STREAM_RECORDS } from '../questions/stream-records.js';
import { STREAM_CHANGE, STREAM_CREATE, STREAM_DELETE, STREAM_LIST, STREAM_SHOW } from '../questions/streams.js';
import type { Caller } from './callers.js';
import { ADMIN_OF_ALL, askOfCaller, checkLaterRight, checkNeed } from './roles.js';

/**
 * Checks a verb of the control socket that came over HTTP. It needs the rights of the API's operation that does the same. Every other verb
 * needs an admin of all tenants. @returns the request, restricted to the caller's tenant. @throws BrokerError RMQ-1023, RMQ-1040.
 */
export function verbOfCaller(request: VerbRequest, caller: Caller, streams: Pick<ControlAccess, 'streamOfId'>): VerbRequest {
  const checkAs = (question: AnyQuestion, ask: object): void => {
    checkNeed(question, caller);
    askOfCaller(question, ask, caller);
  };
  const ownTenant = caller.tenant === null ? {} : { tenant: caller.tenant };
  switch (request.verb) {
    case 'stream-list':
      checkAs(STREAM_LIST, { tenant: request.tenant ?? '' });
      return { ...request, ...ownTenant };
    case 'stream-describe':
      checkAs(STREAM_SHOW, request);
      return { ...request, ...ownTenant };
    case 'stream-create':
      checkAs(STREAM_CREATE, { name: request.stream.name, tenant: request.tenant });
      return { ...request, ...ownTenant };
    case 'stream-change':
    case 'stream-delete':
      checkAs(request.verb === 'stream-change' ? STREAM_CHANGE : STREAM_DELETE, request);
      return { ...request, ...ownTenant };
    case 'stream-read':
    case 'stream-seek': {
      const stream = streams.streamOfId(request.stream);
      if (stream === null) throw new BrokerError('RMQ-1023', '(the stream was deleted during the request)');
      checkAs(STREAM_RECORDS, { name: stream.name, tenant: stream.tenant });
      return request;
    }
    case 'session-show':
    case 'session-delete': {
      const session = splitSessionKey(request.clientId);
      // The API reads an empty tenant as the caller's own, but a key is passed on as it is.
      if (session.tenant === '') checkNeed(ADMIN_OF_ALL, caller);
      checkAs(request.verb === 'session-show' ? SESSION_SHOW : SESSION_DELETE, session);
      return request;
    }
    case 'journal-status':
      checkNeed(NODE_SHOW, caller);
      return request;
    case 'cluster-status':
    case 'cluster-members':
    case 'cluster-health':
      checkNeed(CLUSTER_SHOW, caller);
      return request;
    default:
      checkNeed(ADMIN_OF_ALL, caller);
      if (request.verb.startsWith('cluster-')) checkLaterRight(caller, 'change the members of the cluster');
      return request;
  }
}
