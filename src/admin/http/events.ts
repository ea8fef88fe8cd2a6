import type { Server } from 'node:http';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { BrokerError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { Listening, NodeEvents } from '../ports.js';
import { AFTER_LENGTH_MAX, EVENTS_READ, type EventsAsk, type NodeEvent } from '../questions/events.js';
import type { Need } from '../questions/question.js';
import type { Caller, Callers } from './callers.js';
import { refusalOfStream } from './event-shares.js';
import { EventStream } from './event-stream.js';
import { API_PREFIX } from './question-routes.js';
import { askOfCaller, withAnyGrant } from './roles.js';

/* `GET /api/v1/events`: what happens on the node, as long as somebody listens. */

const TICK_MS = 1000;
const HEADERS = {
  'content-type': 'text/event-stream; charset=utf-8',
  'cache-control': 'no-store',
  'x-accel-buffering': 'no', // nginx would keep events until it has some kilobytes.
};

const NEEDS: Need = { role: 'viewer', tenantScope: 'own' };

/** Who may see what. The event `numbers` reaches everybody, because it also shows that the stream is alive. */
export function maySee({ tenant }: Caller, event: NodeEvent): boolean {
  return tenant === null || event.tenant === tenant || event.name === 'numbers';
}

/** The node's numbers include other tenants. */
function shownTo({ tenant }: Caller, event: NodeEvent): NodeEvent {
  return tenant !== null && event.name === 'numbers' ? { ...event, data: '{}' } : event;
}

export interface EventRouteOptions {
  readonly events: NodeEvents;
  readonly callers: Callers;
  readonly log: Logger;
}

interface Open {
  readonly request: FastifyRequest;
  /** As of now. */
  caller: Caller;
  readonly hasFilter: boolean;
  readonly stream: EventStream;
  readonly listening: Listening;
}

/** @returns what ends all streams, in order. */
export function addEvents(app: FastifyInstance<Server>, { events, callers, log }: EventRouteOptions): () => void {
  const open = new Set<Open>();
  let timer: NodeJS.Timeout | null = null;

  const tick = (): void => {
    for (const listener of open) {
      const { request, stream, caller } = listener;
      const still = callers.stillOf(request.raw, request.ip, caller);
      // The stream was opened for one tenant or for all. Without a role for them it ends, and the client asks again with its new rights.
      const grant = still && (still.grants ?? [still]).find(({ tenant }) => tenant === null || tenant === caller.tenant);
      if (still === null || !grant) stream.end();
      else listener.caller = { ...still, role: grant.role, tenant: caller.tenant };
      stream.tick();
    }
  };
  const close = (closed: Open): void => {
    closed.listening.close();
    open.delete(closed);
    const { fault } = closed.stream;
    if (fault !== null)
      log.info('http.listener-cut-off', 'closed the event stream of a slow client', { why: fault, address: closed.request.ip });
    if (open.size > 0 || timer === null) return;
    clearInterval(timer);
    timer = null;
  };

  app.get(`${API_PREFIX}/events`, { config: { needs: NEEDS }, exposeHeadRoute: false }, async (request, reply) => {
    if (request.caller === null) throw new BrokerError('RMQ-1032', '(authentication required)');
    const { caller, ask } = withAnyGrant(request.caller, (acting) => ({ caller: acting, ask: askOf(request, acting) }));
    const listening = await events.listen(ask);
    const hasFilter = ask.filter !== '';
    const refusal = refusalOfStream([...open], { caller, hasFilter });
    if (refusal !== null) {
      listening.close();
      throw refusal;
    }
    reply.hijack();
    if (reply.raw.destroyed) {
      listening.close(); // It went meanwhile.
      return;
    }
    const stream = new EventStream(reply.raw, () => performance.now());
    const opened: Open = { request, caller, hasFilter, stream, listening };
    open.add(opened);
    reply.raw.on('close', () => close(opened));
    reply.headers(HEADERS);
    for (const [name, value] of Object.entries(reply.getHeaders())) if (value !== undefined) reply.raw.setHeader(name, value);
    stream.begin(ask.after === '' ? listening.id : null);
    listening.begin({ isMeant: (event) => maySee(opened.caller, event), onEvent: (event) => stream.take(shownTo(opened.caller, event)) });
    timer ??= setInterval(tick, TICK_MS).unref();
  });

  return () => {
    for (const { stream } of open) stream.end();
  };
}

/** @throws BrokerError RMQ-1036, RMQ-1040. */
function askOf({ headers, query }: FastifyRequest, caller: Caller): EventsAsk {
  const last = headers['last-event-id']; // Browsers say it when they connect again.
  const after = typeof last === 'string' ? { after: last.slice(0, AFTER_LENGTH_MAX) } : {};
  const asked = EVENTS_READ.asks.safeParse({ ...askOfCaller(EVENTS_READ, query as object, caller), ...after });
  if (asked.success) return asked.data;
  throw new BrokerError('RMQ-1036', `(${asked.error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`).join('; ')})`);
}
