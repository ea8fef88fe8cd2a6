import { describeMessage, type Finding } from '../../simulation/broker/checkers/finding.js';
import { type History, type Message, NEVER, type Span } from '../../simulation/broker/history.js';

/** A node that is cut off may take so long to pass on acknowledgements that a majority gave before the cut. */
const MINORITY_MS = 2000;

/** A time in which a node could not exchange messages with any other. */
export interface Isolation extends Span {
  readonly node: string;
}

/** A connection of a client, with the time at which it was dialled. */
export interface Visit {
  readonly client: string;
  readonly node: string;
  readonly fromMs: number;
}

/** A node in a minority acknowledges no publish, record or transaction. */
export function checkMinority({ messages }: History, isolations: readonly Isolation[], visits: readonly Visit[]): Finding[] {
  return isolations.flatMap(({ node, fromMs, toMs }) =>
    messages
      .filter(({ source, acknowledgedMs }) => source !== 'will' && acknowledgedMs > fromMs + MINORITY_MS && acknowledgedMs < toMs)
      .filter(
        ({ client, acknowledgedMs }) => visits.findLast((visit) => visit.client === client && visit.fromMs < acknowledgedMs)?.node === node,
      )
      .map((message) => ({ kind: 'minority', text: `${node} acknowledged ${describeMessage(message)}`, fromMs, toMs })),
  );
}

/**
 * A persistent session first gets the acknowledged messages of one publisher, topic and QoS in the order in which they were sent. That leaves
 * out those sent before its SUBACK: it may miss such a message, and still get the duplicate that the publisher sends later.
 */
export function checkSessionOrder({ messages, subscriptions }: History): Finding[] {
  const published = messages.filter(({ source, acknowledgedMs }) => source === 'publish' && acknowledgedMs !== NEVER);
  return subscriptions
    .filter(({ receiver }) => receiver === 'session')
    .flatMap(({ key, received, fromMs }) =>
      overtaken(
        key,
        published.filter(({ sentMs }) => sentMs > fromMs),
        [...received.keys()],
        ({ client, topic, qos }) => `${client} ${topic} ${qos}`,
      ),
    );
}

/** A partition has the records of one producer in the order in which they were sent. */
export function checkLogOrder({ produced, finalLog }: History): Finding[] {
  const partitions = new Map(produced.map(({ message, partition }) => [message, partition]));
  const values = (finalLog ?? []).map(({ value }) => value);
  return overtaken('the log', [...partitions.keys()], values, (message) => `${message.client} ${partitions.get(message)}`);
}

/** @param sent in the order of sending. @param arrived their names, in the order of arrival. @param flowOf names the messages that keep their order. */
function overtaken(
  receiver: string,
  sent: readonly Message[],
  arrived: readonly string[],
  flowOf: (message: Message) => string,
): Finding[] {
  const places = new Map(sent.map(({ name }, place) => [name, place]));
  const latest = new Map<string, number>();
  const findings: Finding[] = [];
  for (const place of arrived.flatMap((name) => places.get(name) ?? [])) {
    const message = sent[place];
    const before = latest.get(flowOf(message)) ?? -1;
    latest.set(flowOf(message), Math.max(place, before));
    if (before <= place) continue;
    const text = `${receiver} got ${describeMessage(sent[before])} before ${describeMessage(message)}`;
    findings.push({ kind: `overtaken: ${message.source}`, text, fromMs: message.sentMs, toMs: NEVER });
  }
  return findings;
}
