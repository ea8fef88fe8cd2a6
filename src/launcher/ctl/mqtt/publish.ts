import { InvalidArgumentError, Option } from 'commander';
import { PUBLISH, PUBLISH_BATCH } from '../../../admin/questions/mqtt-messages.js';
import { columns } from '../columns.js';
import { tellDone } from '../pages.js';
import { payloadIn } from '../password-file.js';
import { questionVerb } from '../question-verb.js';
import { qosNumber, type TenantFlag, tenant, type Verb, verb, wholeSeconds } from '../verb.js';

interface PublishFlags extends TenantFlag {
  readonly qos: 0 | 1 | 2;
  readonly retain?: boolean;
  readonly file?: string;
  readonly expiry: number;
  readonly contentType: string;
  readonly responseTopic?: string;
  readonly correlationData?: string;
  readonly utf8?: boolean;
  readonly property: readonly (readonly [string, string])[];
}

export const PUBLISH_VERB: Verb = verb<PublishFlags>({
  verb: 'publish',
  summary: 'Publish a message, and wait until it is on disk if a stream stores it',
  args: ['<topic>', '[message]'],
  options: [
    tenant(),
    new Option('-q, --qos <qos>', 'QoS').argParser(qosNumber).default(1),
    new Option('-r, --retain', 'retain the message; an empty one deletes the retained message'),
    new Option('--file <file>', 'file with the message; - reads standard input'),
    new Option('--expiry <seconds>', 'message expiry interval (60, 10m); 0: no expiry').argParser(wholeSeconds).default(0),
    new Option('--content-type <text>', 'content type, such as text/plain').default(''),
    new Option('--response-topic <topic>', 'topic for the response'),
    new Option('--correlation-data <text>', 'text that the receiver returns with its response'),
    new Option('--utf8', 'set the Payload Format Indicator'),
    new Option('--property <name=value>', 'user property; may be repeated').argParser(property).default([]),
  ],
  examples: [
    "mqtt publish site/1/commands 'reboot'",
    'mqtt publish site/1/state --retain --file state.json --content-type application/json',
    "mqtt publish alarms 'fire' --qos 2 --expiry 60 --property source=operator --tenant acme",
  ],
  covers: [PUBLISH],
  faultOf: ([, message], { file }) => (message !== undefined && file !== undefined ? 'pass either a message or --file' : null),
  run: (call, [topic, message = ''], flags) =>
    tellDone(call, PUBLISH, {
      tenant: flags.tenant,
      topic,
      payload: flags.file === undefined ? message : payloadIn(flags.file),
      qos: flags.qos,
      retain: flags.retain === true,
      expirySeconds: flags.expiry,
      contentType: flags.contentType,
      responseTopic: flags.responseTopic,
      correlationData: flags.correlationData,
      isUtf8: flags.utf8,
      userProperties: flags.property,
    }),
});

export const PUBLISH_BATCH_VERB: Verb = questionVerb('mqtt publish-batch', PUBLISH_BATCH, {
  examples: [
    `mqtt publish-batch '[{"topic":"devices/1/commands","payload":"reboot"},{"topic":"devices/2/commands","payload":"reboot"}]'`,
    'mqtt publish-batch --messages-file commands.json',
    'mqtt publish-batch --messages-file commands.json --tenant acme -o json',
  ],
  text: ({ results }) =>
    columns(
      ['TOPIC', 'STREAM', '>PARTITION', '>OFFSET', 'RESULT'],
      results.map(({ topic, place, hasSubscribers, error }) => [
        topic,
        place?.stream ?? '-',
        String(place?.partition ?? '-'),
        String(place?.offset ?? '-'),
        error?.message ?? (hasSubscribers ? 'published' : 'published; no client is subscribed'),
      ]),
    ),
  hasFailed: ({ failed }) => failed > 0,
});

function property(text: string, previous: readonly (readonly [string, string])[]): readonly (readonly [string, string])[] {
  const equals = text.indexOf('=');
  if (equals < 1) throw new InvalidArgumentError('Must have the form name=value.');
  return [...previous, [text.slice(0, equals), text.slice(equals + 1)]];
}
