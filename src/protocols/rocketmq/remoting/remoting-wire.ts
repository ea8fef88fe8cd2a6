import type { PreparedRecord } from '../../../broker/queues/held/ports.js';
import type { Position } from '../../../broker/streams/partitions/ports.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { WireViolation } from '../../../wire/violation.js';
import type { Client, RelayedCommand } from '../model/clients.js';
import { offsetIdOf } from '../model/message.js';
import { topicNameOf } from '../model/names.js';
import { preparedMessageOf } from '../model/produce.js';
import { Refusal } from '../model/refusal.js';
import { Cancellation, runRequest } from '../model/request-tasks.js';
import type { Wire } from '../socket.js';
import { REQUEST_OVERHEAD_BYTES, type RocketMqSocket } from '../socket.js';
import { COMMAND_FLAG, REQUEST } from './codes.js';
import type { Command, Content } from './command.js';
import { decodeCommand, encodeHead, NO_BODY } from './command.js';
import { encodeMessages } from './message-codec.js';
import type { PlainSends } from './plain/plain-sends.js';
import { SendTargets } from './plain/send-targets.js';
import type { RemotingRoute, RequestSource } from './request.js';
import { RemotingRequest } from './request.js';

/** The broker's own requests that one client has not answered. */
const ASKED_MAX = 4096;
const ASK_MS = 10_000;
const RELAYED_BYTES_MAX = 4 * 2 ** 20;

/** The remoting protocol on one socket. Both sides send requests, each with opaque numbers of its own. */
export class RemotingWire implements Wire, RequestSource {
  readonly socket: RocketMqSocket;
  readonly cancellation: Cancellation = new Cancellation();
  readonly #routes: ReadonlyMap<number, RemotingRoute>;
  readonly #asked = new Map<number, (response: RelayedCommand | null) => void>();
  readonly #plainSends: PlainSends;
  readonly #targets: SendTargets;
  #lastOpaque = 0;
  /** The broker's own requests use the serialization of the client's last one. */
  #isBinary = false;

  constructor(socket: RocketMqSocket, routes: ReadonlyMap<number, RemotingRoute>, plainSends: PlainSends) {
    this.socket = socket;
    this.#routes = routes;
    this.#plainSends = plainSends;
    this.#targets = new SendTargets(socket);
  }

  takeInPlace(bytes: Uint8Array, at: number, length: number): boolean {
    return this.#plainSends.take(this.#targets, bytes, at, length);
  }

  onInput(frame: Buffer): void {
    this.socket.enqueue(() => {
      this.#plainSends.beginRound(this.socket.model.host.clock.monotonicMs());
      if (this.takeInPlace(frame, 0, frame.length)) return;
      let command: Command;
      try {
        command = decodeCommand(frame);
      } catch (error) {
        if (!(error instanceof WireViolation)) throw error;
        this.socket.model.host.counts[COUNT.violations] += 1;
        this.socket.close(error.message);
        return;
      }
      const { flag, opaque, code, remark, body } = command;
      if ((flag & COMMAND_FLAG.response) === 0) this.#serve(command, 2 * frame.length - body.length + REQUEST_OVERHEAD_BYTES);
      else this.#asked.get(opaque)?.(body.length > RELAYED_BYTES_MAX ? null : { code, remark, fields: {}, body });
    });
  }

  onRelieved(): void {}

  onClosed(): void {
    this.cancellation.cancel();
    for (const done of this.#asked.values()) done(null);
  }

  onGroupChanged({ session }: Client, group: string): void {
    this.#request(COMMAND_FLAG.oneWay, { code: REQUEST.groupChanged, fields: { consumerGroup: session.clientName(group) } });
  }

  checkTransaction({ session }: Client, prepared: PreparedRecord, position: Position): boolean {
    const { model, isOpen, isCongested } = this.socket;
    if (!isOpen || isCongested) return false;
    const { address, id } = prepared;
    const topic = session.clientName(topicNameOf(address.stream));
    const fields = {
      topic,
      bname: model.parts.settings().brokerName,
      commitLogOffset: position,
      tranStateTableOffset: 0,
      msgId: id,
      transactionId: id,
      offsetMsgId: offsetIdOf(model.parts.brokerAddress(), position),
    };
    const body = encodeMessages(model, topic, [{ queue: address.partition, message: preparedMessageOf(prepared, position) }]);
    this.#request(COMMAND_FLAG.oneWay, { code: REQUEST.checkTransaction, fields, body });
    return true;
  }

  ask(command: RelayedCommand, done: (response: RelayedCommand | null) => void): void {
    if (!this.socket.isOpen || this.#asked.size >= ASKED_MAX) {
      done(null);
      return;
    }
    const opaque = this.#request(0, command);
    const finish = (response: RelayedCommand | null): void => {
      this.#asked.delete(opaque);
      stopTimer();
      done(response);
    };
    const stopTimer = this.socket.model.setTimer(ASK_MS, () => finish(null));
    this.#asked.set(opaque, finish);
  }

  /** @param bytes the memory that the request takes while it is open. */
  #serve(command: Command, bytes: number): void {
    const { socket } = this;
    const route = this.#routes.get(command.code);
    this.#isBinary = command.isBinary;
    if (route === undefined) this.#respond(command, new Refusal('unsupported', `request type ${command.code} not supported`));
    else if (!socket.reserve(bytes)) this.#respond(command, new Refusal('busy', 'too many requests are open; try again later'));
    else
      runRequest(this.socket.model.host, route(new RemotingRequest(this, command)), (outcome) => {
        socket.unreserve(bytes);
        this.#respond(command, outcome);
      });
  }

  #respond({ isBinary, opaque, flag }: Command, outcome: Content | Refusal): void {
    if ((flag & COMMAND_FLAG.oneWay) !== 0 || !this.socket.isOpen) return;
    const content = outcome instanceof Refusal ? { code: outcome.remotingCode, remark: outcome.message } : outcome;
    this.#write(isBinary, opaque, COMMAND_FLAG.response, content);
  }

  #request(flag: number, content: Content): number {
    this.#lastOpaque = (this.#lastOpaque + 1) | 0;
    this.#write(this.#isBinary, this.#lastOpaque, flag, content);
    return this.#lastOpaque;
  }

  #write(isBinary: boolean, opaque: number, flag: number, content: Content): void {
    const body = typeof content.body === 'string' ? Buffer.from(content.body) : (content.body ?? NO_BODY);
    this.socket.send(encodeHead(isBinary, opaque, flag, content, body.length));
    if (body.length > 0) this.socket.send(body);
  }
}
