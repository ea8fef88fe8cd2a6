import * as z from 'zod';
import type { EventSource, NodeEvent } from '../../../admin/questions/events.js';
import type { TracePart, TraceSpec } from '../../../protocols/mqtt/trace/trace.js';

/* The request with which a node collects the traced packets and live events of another node, and its reply. Both ends check the form. */

/** One channel of events that has listeners on the asking node. */
export interface ChannelRequest {
  readonly source: Exclude<EventSource, 'numbers'>;
  /** Both are empty unless the source is `messages`. */
  readonly tenant: string;
  readonly filter: string;
  /** The `after` of the last reply; empty for the first request. */
  readonly after: string;
}

/** Everything that a node wants from now on. It replaces the node's earlier request. */
export interface WatchRequest {
  readonly from: number;
  readonly traces: readonly TraceSpec[];
  readonly channels: readonly ChannelRequest[];
}

export interface ChannelReply {
  readonly after: string;
  readonly events: readonly Omit<NodeEvent, 'id'>[];
}

export interface WatchReply {
  readonly traces: readonly TracePart[];
  /** In the order of the request. */
  readonly channels: readonly ChannelReply[];
}

const TRACES_MAX = 64;
const CHANNELS_MAX = 64;
const TEXT_LENGTH_MAX = 65_535;
const NAME_LENGTH_MAX = 255;
const PAYLOAD_BYTES_MAX = 4096;

const name = z.string().max(NAME_LENGTH_MAX);
const text = z.string().max(TEXT_LENGTH_MAX);

const trace = z.object({
  name,
  kind: z.enum(['client', 'topic', 'address']),
  value: text.min(1),
  tenant: name,
  payloadBytesMax: z.int().min(0).max(PAYLOAD_BYTES_MAX),
});

const channel = z.object({ source: z.enum(['alarms', 'clients', 'audit', 'messages']), tenant: name, filter: text, after: name });

export const WATCH_REQUEST: z.ZodType<WatchRequest> = z.object({
  from: z.int(),
  traces: z.array(trace).max(TRACES_MAX),
  channels: z.array(channel).max(CHANNELS_MAX),
});

const event = z.object({
  name: z.enum(['alarm', 'client', 'audit', 'message', 'skipped']),
  tenant: z.string().nullable(),
  data: z.string().refine(isJsonLine),
});

export const WATCH_REPLY: z.ZodType<{ readonly body: WatchReply }> = z.object({
  body: z.object({
    traces: z.array(z.object({ name, text: z.string(), lost: z.int().min(0) })),
    channels: z.array(z.object({ after: name, events: z.array(event) })),
  }),
});

/** The data of an event becomes one line of an event stream. */
function isJsonLine(data: string): boolean {
  if (!data.startsWith('{') || /[\r\n]/.test(data)) return false;
  try {
    JSON.parse(data);
    return true;
  } catch {
    return false;
  }
}
