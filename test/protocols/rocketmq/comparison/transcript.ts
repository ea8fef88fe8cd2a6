import type { Loose } from '../grpc-client.js';
import { type Frame, jsonOf, messagesOf } from '../remoting-frames.js';

/** The fields of each step's response, by their paths. */
export type Steps = Record<string, Record<string, unknown>>;

/** These differ between two runs on one server. Only their presence is compared. */
const VARYING =
  /(?:msgId|position|storedMs|popTime|reviveQid|POP_CK|Handle|ORIGIN_MESSAGE_ID|TIMER_DELIVER_MS|commitLogOffset|[tT]imestamp(?:\.seconds)?|Phyoffset|brokerAddrs\.0|Addr|\.port|storeHost|offsetMsgId|status\.message)$/;
const MESSAGE_MAGIC = 'daa320a7';

/** What a server has answered, in a form that can be compared with another's. */
export class Transcript {
  readonly steps: Steps = {};
  /** All topics and groups of the run begin with it. */
  readonly prefix: string = `run${Date.now()}`;

  async remoting(step: string, response: Frame | Promise<Frame>): Promise<Frame> {
    const frame = await response;
    const { code, fields, body, flag } = frame;
    const content =
      body.length === 0 ? {} : body.toString('hex', 4, 8) === MESSAGE_MAGIC ? { messages: messagesOf(frame) } : { body: jsonOf(frame) };
    // Clients read only the code and the remark of a refusal.
    this.#note(step, (flag & 1) === 0 || [0, 19, 20, 21].includes(code) ? { code, ...fields, ...content } : { code });
    return frame;
  }

  async grpc(step: string, response: Promise<Loose>): Promise<Loose> {
    this.#note(step, await response);
    return response;
  }

  #note(step: string, response: object): void {
    const fields: Record<string, unknown> = {};
    const walk = (path: string, value: unknown): void => {
      if (typeof value === 'object' && value !== null && !Buffer.isBuffer(value))
        for (const [name, inner] of Object.entries(value)) walk(path === '' ? name : `${path}.${name}`, inner);
      else if (!path.endsWith('Timestamp.nanos')) fields[path] = VARYING.test(path) ? '*' : Buffer.isBuffer(value) ? String(value) : value;
    };
    walk('', response);
    this.steps[step] = JSON.parse(JSON.stringify(fields).replaceAll(this.prefix, 'run'));
  }
}
