import {
  isEventTopic,
  SCHEMA_ACTION_DEFAULT,
  SCHEMA_ACTIONS,
  type SchemaAction,
  type SchemaBinding,
  type StreamIntake,
} from '../../base/stream-intake.js';
import type { StreamWish, TopicConfig } from './resources.js';

/* Like its tier, these options of a stream are kept in its `topicConfigs`. Kafka clients neither see nor set them. */

const ORIGIN = 'robustmq.origin';
const SUBJECT = 'robustmq.schema.subject';
const MESSAGE = 'robustmq.schema.message';
const ACTION = 'robustmq.schema.action';
const NAMES: readonly string[] = [ORIGIN, SUBJECT, MESSAGE, ACTION];

type Configured = Pick<StreamWish, 'topicConfigs'>;

/** An empty subject or message means none. */
export interface IntakeOptions {
  readonly store_origin: boolean;
  readonly schema_subject: string;
  readonly schema_message: string;
  readonly schema_action: SchemaAction;
}

export function storesOrigin(stream: Configured): boolean {
  return configOf(stream, ORIGIN) === 'true';
}

export function bindingOf(stream: Configured): SchemaBinding | null {
  const subject = configOf(stream, SUBJECT);
  if (subject === '') return null;
  const action = SCHEMA_ACTIONS.find((one) => one === configOf(stream, ACTION)) ?? 'divert';
  return { subject, message: configOf(stream, MESSAGE) || null, action };
}

/** Null if the stream has none of the options. */
export function intakeOf(stream: StreamWish): StreamIntake | null {
  const intake = {
    tenant: stream.tenant,
    stream: stream.name,
    storesOrigin: storesOrigin(stream),
    storesEvents: stream.filters.some(isEventTopic),
    binding: bindingOf(stream),
  };
  return intake.storesOrigin || intake.storesEvents || intake.binding !== null ? intake : null;
}

/** Whether messages can be diverted. That includes the action `refuse`, because some publishers cannot be refused. */
export function mayDivert(stream: Configured): boolean {
  return (bindingOf(stream)?.action ?? 'count') !== 'count';
}

export function intakeOptionsOf(stream: Configured): IntakeOptions {
  const binding = bindingOf(stream);
  return {
    store_origin: storesOrigin(stream),
    schema_subject: binding?.subject ?? '',
    schema_message: binding?.message ?? '',
    schema_action: binding?.action ?? SCHEMA_ACTION_DEFAULT,
  };
}

export function withIntake<S extends Configured>(stream: S, options: IntakeOptions): S {
  const topicConfigs: TopicConfig[] = stream.topicConfigs.filter(({ name }) => !NAMES.includes(name));
  if (options.store_origin) topicConfigs.push({ name: ORIGIN, value: 'true' });
  if (options.schema_subject !== '') {
    topicConfigs.push({ name: SUBJECT, value: options.schema_subject }, { name: ACTION, value: options.schema_action });
    if (options.schema_message !== '') topicConfigs.push({ name: MESSAGE, value: options.schema_message });
  }
  return { ...stream, topicConfigs };
}

function configOf({ topicConfigs }: Configured, name: string): string {
  return topicConfigs.find((config) => config.name === name)?.value ?? '';
}
