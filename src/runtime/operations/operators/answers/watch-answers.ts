import { EVENTS_READ, type EventPage, type EventsAsk } from '../../../../admin/questions/events.js';
import { ALARM_ANSWERS } from './alarm-answers.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { TRACE_ANSWERS } from './trace-answers.js';

/* What the node itself watches: alarms, events and traces. */

async function readEvents(node: AskedNode, ask: EventsAsk): Promise<EventPage> {
  const { events } = node.watch;
  const listening = events.listen(ask);
  if (ask.after === '') await node.ordersDone(); // Shards tell from now on what is wanted.
  const items: { event: string; data: unknown }[] = [];
  listening.begin({ isMeant: () => true, onEvent: ({ name, data }) => items.push({ event: name, data: JSON.parse(data) }) });
  listening.close();
  return { items, after: events.id };
}

export const WATCH_ANSWERS: readonly Answerer[] = [...ALARM_ANSWERS, answerer(EVENTS_READ, readEvents), ...TRACE_ANSWERS];
