import { type RemotingCalls, RemotingFailure } from './remoting-calls.js';

const PULL_FLAG = { mayWait: 2, hasSubscription: 4 } as const;
/** A message whose system flag has one of these bits has an IPv6 host, which takes 12 bytes more. */
const IPV6_FLAGS = [16, 32];

export interface TopicRoute {
  readonly host: string;
  readonly port: number;
  readonly brokerName: string;
  readonly queues: number;
}

export interface ReadMessage {
  readonly queue: number;
  readonly offset: number;
  readonly body: Buffer;
  /** Its topic and its properties, not decoded. */
  readonly tail: Buffer;
}

/** The first broker that has the topic. RocketMQ's answer is not quite JSON. @throws RemotingFailure. */
export async function askRoute(nameServer: RemotingCalls, topic: string): Promise<TopicRoute> {
  const text = (await nameServer.ask('route', { topic })).body.toString();
  const [, host, port, brokerName] = /[{,]"?0"?:"\[?([^"\]]+)\]?:(\d+)".*?"brokerName":"([^"]*)"/.exec(text) ?? [];
  const queues = text.split('{').find((part) => part.includes(`"brokerName":"${brokerName}"`) && part.includes('readQueueNums'));
  if (queues === undefined) throw new RemotingFailure('refused', `no master broker has the topic ${topic}`);
  return { host, port: Number(port), brokerName, queues: Number(/"readQueueNums":(\d+)/.exec(queues)?.[1]) };
}

/** The messages in the response to a pull or a pop. */
export function readMessages(bytes: Buffer): ReadMessage[] {
  const messages: ReadMessage[] = [];
  for (let at = 0; at < bytes.length;) {
    const bodyAt = at + 88 + 12 * IPV6_FLAGS.filter((bit) => (bytes[at + 39] & bit) !== 0).length;
    const bodyEnd = bodyAt + bytes.readUInt32BE(bodyAt - 4);
    const end = Math.max(bodyEnd, at + bytes.readUInt32BE(at));
    const [body, tail] = [bytes.subarray(bodyAt, bodyEnd), bytes.subarray(bodyEnd, end)];
    messages.push({ queue: bytes.readInt32BE(at + 12), offset: bytes.readUIntBE(at + 22, 6), body, tail });
    at = end;
  }
  return messages;
}

/** Pulls one queue, and commits no offset. */
export class QueuePuller {
  readonly #calls: RemotingCalls;
  readonly #queue: { readonly consumerGroup: string; readonly topic: string; readonly queueId: number };
  #offset = 0;

  constructor(calls: RemotingCalls, consumerGroup: string, topic: string, queueId: number) {
    this.#calls = calls;
    this.#queue = { consumerGroup, topic, queueId };
  }

  async seek(place: 'minOffset' | 'maxOffset'): Promise<void> {
    this.#offset = Number((await this.#calls.ask(place, this.#queue)).fields.offset);
  }

  async pull(waitMs: number): Promise<ReadMessage[]> {
    const { fields, body } = await this.#calls.ask('pull', {
      ...this.#queue,
      queueOffset: this.#offset,
      maxMsgNums: 32,
      sysFlag: PULL_FLAG.hasSubscription | (waitMs > 0 ? PULL_FLAG.mayWait : 0),
      commitOffset: 0,
      suspendTimeoutMillis: waitMs,
      subscription: '*',
      subVersion: 0,
    });
    this.#offset = Number(fields.nextBeginOffset);
    return readMessages(body);
  }
}
