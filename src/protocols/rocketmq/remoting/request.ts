import { createHmac } from 'node:crypto';
import type { Task } from '../../../base/task.js';
import type { PartitionAddress } from '../../../broker/streams/partitions/ports.js';
import type { Client, ClientLink } from '../model/clients.js';
import type { RequestCredentials } from '../model/logins.js';
import { isSameSignature } from '../model/logins.js';
import { namespaceIn, topicNameOf } from '../model/names.js';
import type { Cancellation } from '../model/request-tasks.js';
import type { Session } from '../model/session.js';
import type { RocketMqModel } from '../model/shard-model.js';
import type { RocketMqSocket } from '../socket.js';
import type { Command, Content } from './command.js';
import { Fields } from './fields.js';

/** What a request needs of its connection. */
export interface RequestSource extends ClientLink {
  readonly socket: RocketMqSocket;
  /** It is cancelled when the connection closes. */
  readonly cancellation: Cancellation;
}

/** Serves one kind of request. A refusal that it throws becomes the response. */
export type RemotingRoute = (request: RemotingRequest) => Task<Content>;

/** One request of a remoting client. */
export class RemotingRequest implements RequestCredentials {
  readonly source: RequestSource;
  readonly model: RocketMqModel;
  readonly command: Command;
  readonly fields: Fields;
  namespace = '';
  isInNames = false;
  readonly clientId = '';
  /** The last key that has matched the signature. A request with many names logs in for each of them. */
  #verifiedKey: Uint8Array | null = null;

  constructor(source: RequestSource, command: Command) {
    this.source = source;
    this.model = source.socket.model;
    this.command = command;
    this.fields = new Fields(command.fields);
  }

  get accessKey(): string {
    return this.fields.text('AccessKey', '');
  }

  get software(): string {
    return `RocketMQ ${this.command.language} ${this.command.version}`;
  }

  /** @param name a topic or group of the request, which may have a namespace. */
  logIn(name = ''): Task<Session> {
    this.isInNames = !this.fields.has('ns');
    this.namespace = this.isInNames ? namespaceIn(name) : this.fields.text('ns');
    return this.source.socket.logins.sessionFor(this);
  }

  /** The signature covers the values of the other fields in the order of their names, and the body. */
  isSignedWith(secretKey: Uint8Array): boolean {
    if (secretKey === this.#verifiedKey) return true;
    const { fields, body } = this.command;
    const { Signature: signature, ...signed } = fields;
    const values = Object.keys(signed)
      .sort()
      .map((name) => (typeof signed[name] === 'object' ? '' : String(signed[name])));
    const expected = createHmac('sha1', secretKey).update(values.join('')).update(body).digest();
    if (typeof signature !== 'string' || !isSameSignature(Buffer.from(signature, 'base64'), expected)) return false;
    this.#verifiedKey = secretKey;
    return true;
  }

  /** @param clientId empty for a client that has not sent a heartbeat yet. */
  clientOf(session: Session, clientId: string): Client {
    return this.model.clients.touch(session, this.source, { clientId, language: this.command.language, version: this.command.version });
  }
}

export function jsonContent(value: unknown): Content {
  return { body: JSON.stringify(value) };
}

export function messageQueueOf(session: Session, topic: string, queueId: number): Readonly<Record<string, string | number>> {
  return { brokerName: session.model.parts.settings().brokerName, queueId, topic: session.clientName(topic) };
}

/** Java's clients expect a map whose keys are objects, as their JSON library writes one. */
export function offsetTableOf(
  session: Session,
  entries: readonly (readonly [PartitionAddress, unknown])[],
  rates: Readonly<Record<string, number>> = {},
): Content {
  const texts = entries.map(([{ stream, partition }, value]) => {
    return `${JSON.stringify(messageQueueOf(session, topicNameOf(stream), partition))}:${JSON.stringify(value)}`;
  });
  const more = Object.entries(rates).map(([name, rate]) => `,"${name}":${rate.toFixed(2)}`);
  return { body: `{"offsetTable":{${texts.join(',')}}${more.join('')}}` };
}
