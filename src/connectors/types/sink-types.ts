import { HTTP_SINK } from '../http/webhook-type.js';
import type { SinkType } from '../ports.js';

/** The sinks that write to other systems. Each loads its client library when it is first opened. */
export const SINK_TYPES: readonly SinkType[] = [HTTP_SINK];
