import { pack, unpack } from 'msgpackr';
import type { StateTable } from '../../journal/ports.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import { buildPublish } from '../../wire/frame/build-frame.js';
import { topicBytesOf } from '../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { delayWill } from '../delayed/delay-run.js';
import { isDelayedTopic } from '../delayed/delayed-topic.js';
import { APPENDED } from '../publish/appended.js';
import { awaitAll } from '../publish/await-all.js';
import { logFrame } from '../publish/log-publish.js';
import { retainLast, routeOf, spread, takeFrame } from '../publish/spread.js';
import { mayLeave } from './rights.js';
import { takeUp } from './set-aside.js';
import type { Will } from './will.js';

/*
  A will leaves the row of its session in this turn's commit, and its log may be of another shard, with other commits. Until it is durable there it
  has a row of its own, and a start publishes it again:

    will-under-way    time . ticket -> tenant, PUBLISH of MQTT 5
*/
const TABLE = 'will-under-way';

type Row = readonly [tenant: string, frame: Uint8Array];

export function publishWill(context: ShardContext, session: Session, will: Will): void {
  if (!mayLeave(context, session, will)) {
    context.counts[DROP.publisherDenied] += 1;
    return;
  }
  const frame = buildPublish({
    version: 5,
    topic: new TextEncoder().encode(will.topic),
    qos: will.qos,
    isRetained: will.retain,
    isDuplicate: false,
    packetId: will.qos > 0 ? 1 : 0,
    properties: will.properties,
    payload: will.payload,
  });
  context.counts[COUNT.willsPublished] += 1;
  const row: Row = [session.tenant, frame];
  const isStored = will.qos > 0 || will.retain || isDelayedTopic(will.topic);
  if (context.shards.length === 1 || !isStored) send(context, row, session.clientId, () => {});
  else {
    const table = context.journal.sessionGroups[0].table(TABLE);
    const key = `${context.nowMs}.${context.takeTicket()}`;
    table.put(key, pack(row));
    send(context, row, session.clientId, () => table.delete(key));
  }
}

/** The start. They go out when every shard knows who wants them. */
export function resumeWills(context: ShardContext): void {
  const resume = (table: StateTable, key: string, stored: Uint8Array): void => {
    const row = unpack(stored) as Row;
    if (context.tenants.facts.has(row[0])) send(context, row, '', () => table.delete(key));
    else table.delete(key);
  };
  for (const home of context.journal.sessionGroups) {
    const table = home.table(TABLE);
    for (const [key, value] of table.entries()) {
      const stored = new Uint8Array(value);
      context.startupWills.push(() => void takeUp(context, 'will', key, () => resume(table, key, stored)));
    }
  }
}

/** `done` when it is stored, as far as it is to be, or cannot be. @param clientId empty after a start, from which a delay counts anew. */
function send(context: ShardContext, row: Row, clientId: string, done: () => void): void {
  const [tenant, frame] = row;
  const topic = Buffer.from(topicBytesOf(frame, 0)).toString();
  if (isDelayedTopic(topic)) delayWill(context, tenant, clientId, topic, frame, done);
  else sendNow(context, row, done);
}

function sendNow(context: ShardContext, [name, frame]: Row, done: () => void): void {
  const { awaitMore, end } = awaitAll(done);
  const tenant = context.tenantOf(name);
  const topicBytes = topicBytesOf(frame, 0);
  const topic = takeFrame(context, null, topicBytes, frame, 5);
  const route = routeOf(context, tenant, topic);
  const { offset, length, qos, retain } = context.run;
  if (retain === 1) retainLast(context, route.routing, offset, length, 1, awaitMore());
  if (route.log === null || (qos === 0 && !route.log.takesQos0)) {
    spread(context, null, topic, route);
    end();
    return;
  }
  logFrame(context, tenant, topic, route.log, (outcome) => {
    if (outcome !== APPENDED.durable) {
      // Nobody can send it again: it is passed on without the log.
      const again = takeFrame(context, null, topicBytes, frame, 5);
      spread(context, null, again, routeOf(context, tenant, again));
    }
    end();
  });
}
