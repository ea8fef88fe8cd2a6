import { DROP } from '../../../telemetry/metrics/drops.js';
import type { Connection } from '../clients/connection.js';
import type { ShardContext } from '../context.js';
import type { RunView } from '../messages/run-view.js';
import { SHED } from './overload.js';
import { endStalledSessions } from './stalled-sessions.js';

const MS_PER_TICK = 100;

/** Each tick. */
export function watchOverload(context: ShardContext): void {
  const { log } = context;
  const { overload } = context.flow;
  const before = overload.level;
  const hasChanged = overload.onTick(context.clock.monotonicMs());
  endStalledSessions(context);
  if (!hasChanged) return;
  const { level } = overload;
  const cause = overload.isForMemory ? 'memory' : 'lag';
  if (level > before) log.warn('overload.shedding', `${CAUSES[cause]}; ${SENTENCES[level]}`, { level, cause });
  else
    log.info('overload.easing', level === SHED.nothing ? 'the overload has ended' : `the overload is easing; ${SENTENCES[level]}`, {
      level,
    });
}

/** From level 2 on. @returns true if the run goes no further. */
export function isShed(context: ShardContext, connection: Connection, run: RunView): boolean {
  if (run.qos === 0) {
    context.counts[DROP.overloaded] += run.count;
    return true;
  }
  if (context.flow.overload.level === SHED.publishers) context.flow.throttle.holdForRate(connection, MS_PER_TICK);
  return false;
}

const CAUSES = {
  memory: 'overloaded (memory): the process has reached its memory limit, mqtt.overload.memory_max',
  lag: 'overloaded (CPU): the event loop is delayed by more than mqtt.overload.lag_max',
} as const;

const SENTENCES: readonly string[] = [
  '',
  'new connections are refused',
  'new connections are refused and QoS 0 is dropped',
  'new connections are refused, QoS 0 is dropped and publishers are slowed down',
];
