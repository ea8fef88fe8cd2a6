import { AMQP_CLIENT } from '../crossing/crossing-clients.js';
import type { History } from '../history.js';
import { describeMessage, type Finding, receiversOf } from './finding.js';

/** AMQP sends each message once, so it is in the queue and in the stream once at most, whichever way it took. */
export function checkCrossing(history: History): Finding[] {
  const sent = history.messages.filter(({ client }) => client === AMQP_CLIENT);
  return receiversOf(history)
    .filter(({ key }) => key.startsWith(`${AMQP_CLIENT}-`))
    .flatMap((receiver) =>
      sent
        .filter((message) => receiver.timesOf(message).length > 1)
        .map((message) => ({
          kind: `twice: AMQP's ${message.source}`,
          text: `${receiver.key} has ${describeMessage(message)} more than once`,
          fromMs: message.sentMs,
          toMs: receiver.timesOf(message)[1],
        })),
    );
}
