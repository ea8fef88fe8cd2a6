import type { ComponentChildren, JSX } from 'preact';
import type { ClientAddress } from '../../src/admin/questions/overview.js';
import { useAnswer } from '../api/use-answer.js';
import { t } from '../texts/texts.js';
import { protocolName } from './badge.js';
import { Command, shellWord } from './command.js';

/*
  What a list shows instead of rows: a title, a sentence, and how to get the first row.

    <List empty={<Empty title="No clients are connected" examples={['mqtt-publish', 'kafka-produce']} />} ... />
*/

export type Example = 'mqtt-publish' | 'mqtt-subscribe' | 'kafka-produce' | 'kafka-consume';

export interface EmptyProps {
  readonly title: string;
  readonly about?: ComponentChildren;
  /** Client commands, each with the address of this broker. Those of a protocol without a listener are left out. */
  readonly examples?: readonly Example[];
  /** The topic in the examples. */
  readonly topic?: string;
  /** Another command to copy, such as one of `robust-ctl`. */
  readonly command?: string;
  readonly children?: ComponentChildren;
}

export function Empty({ title, about, examples = [], topic, command, children }: EmptyProps): JSX.Element {
  const { value } = useAnswer(examples.length === 0 ? null : 'address-list', {});
  const addresses = (value?.items ?? []).map((address) => ({ ...address, host: address.host || location.hostname }));
  return (
    <div class="empty-state">
      <strong>{title}</strong>
      {about && <p>{about}</p>}
      {addresses.map((address) => {
        const own = examples.filter((example) => example.startsWith(address.protocol));
        return (
          own.length > 0 && (
            <div key={address.protocol}>
              <p>
                {t.parts.listensOn(protocolName(address.protocol))} <code>{`${address.host}:${address.port}`}</code>
              </p>
              {own.map((example) => (
                <Command key={example} text={commandOf(example, address, topic)} />
              ))}
            </div>
          )
        );
      })}
      {command && <Command text={command} />}
      {children}
    </div>
  );
}

function commandOf(example: Example, { host, port, isTls }: ClientAddress, topic: string | undefined): string {
  const mqtt = `-h ${host.replace(/[[\]]/g, '')} -p ${port}${isTls ? ' --tls-use-os-certs' : ''} -q 1 -t ${shellWord(topic ?? 'sensors/1')}`;
  const kafka = `kcat -b ${host}:${port}${isTls ? ' -X security.protocol=ssl' : ''}`;
  const name = shellWord(topic ?? 'orders');
  switch (example) {
    case 'mqtt-publish':
      return `mosquitto_pub ${mqtt} -m hello`;
    case 'mqtt-subscribe':
      return `mosquitto_sub ${mqtt}`;
    case 'kafka-produce':
      return `echo hello | ${kafka} -P -t ${name}`;
    case 'kafka-consume':
      return `${kafka} -G my-group -- ${name}`;
  }
}
