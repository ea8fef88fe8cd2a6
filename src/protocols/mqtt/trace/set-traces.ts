import type { MqttContext } from '../context.js';
import type { TraceSpec } from './trace.js';
import { Tracing } from './tracing.js';
import { TracingCommands } from './tracing-commands.js';

/** The traces that there are from now on; what those before have noted was taken. */
export function setTraces(context: MqttContext, specs: readonly TraceSpec[]): void {
  const { transport } = context;
  const tracing = specs.length === 0 ? null : new Tracing(context, specs);
  context.tracing = tracing;
  context.shard.commands = tracing === null ? transport.commands : new TracingCommands(context, transport.commands, tracing);
  context.shard.plans.clear(); // Rebuilding the plans also registers their receiver lists with the new sink.
}
