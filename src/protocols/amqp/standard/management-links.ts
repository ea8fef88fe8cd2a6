import { type Composite, fromComposite } from './codec/composites.js';
import { Decoder } from './codec/decoder.js';
import { SECTION, type Sections } from './codec/sections.js';
import { NULL, pairsOf, stringValue, textIn, type Value } from './codec/values.js';
import { Fault } from './errors.js';
import { ACCEPTED, IncomingLink } from './incoming-link.js';
import { type Response, serveRequest } from './management.js';
import type { Link, OpenSession } from './ports.js';
import { creditAfter, type Sender } from './transfers.js';

/* The node /management is reached over two links of one name: one for requests, and one for responses (AMQP Link Pairing 1.0). */

const REQUEST_CREDIT = 8;
const REQUEST_BYTES_MAX = 2 ** 20;
const HTTP_RESPONSE = pairsOf('string', { 'http:response': stringValue('1.1') });

export class RequestLink extends IncomingLink {
  readonly channel = null;
  readonly temporaryQueue = null;
  readonly name: string;

  constructor(session: OpenSession, attach: Composite<'attach'>) {
    super(session, attach, REQUEST_CREDIT);
    this.name = attach.name;
  }

  /** A client that does not take its responses gets no credit for further requests. */
  protected get hasRoom(): boolean {
    return (this.#responses()?.backlog ?? 0) < REQUEST_CREDIT;
  }

  protected onMessage(payload: Uint8Array, sections: Sections, deliveryId: number, isSettled: boolean): void {
    const { properties } = sections;
    const responses = this.#responses();
    const path = textIn(properties?.to);
    if (responses === undefined) {
      this.refuse(deliveryId, isSettled, new Fault('precondition-failed', `no link named '${this.name}' is attached for the responses`));
      return;
    }
    const body = payload.length > REQUEST_BYTES_MAX ? null : bodyOf(payload, sections);
    if (!isSettled) this.settle(deliveryId, ACCEPTED);
    const resumeInput = this.session.connection.pauseInput();
    // The id may be a view of the input, which does not outlive the turn.
    const id = properties?.messageId;
    const correlationId = id?.type === 'binary' || id?.type === 'uuid' ? { type: id.type, value: Buffer.from(id.value) } : id;
    const done = (response: Response | Fault): void => {
      if (response instanceof Fault) this.session.fail(response);
      else responses.respond(correlationId, response);
      resumeInput();
    };
    if (body === null) done({ status: 413, body: stringValue('the request is larger than 1 MiB') });
    else if (path === undefined || properties?.subject === undefined)
      done({ status: 400, body: stringValue('a request needs to and subject') });
    else serveRequest(this.session.connection, { method: properties.subject, path, body }, done);
  }

  #responses(): ResponseLink | undefined {
    for (const link of this.session.links()) if (link instanceof ResponseLink && link.name === this.name) return link;
    return undefined;
  }
}

export class ResponseLink implements Link, Sender {
  readonly handle: number;
  readonly channel = null;
  readonly temporaryQueue = null;
  readonly name: string;
  waiting = 0;
  readonly #session: OpenSession;
  /** They wait for credit, and are reserved with the socket. */
  #responses: Buffer[] = [];
  #isDetached = false;
  #credit = 0;
  #deliveryCount = 0;
  #isDraining = false;
  #owesFlow = false;

  constructor(session: OpenSession, attach: Composite<'attach'>) {
    this.handle = attach.handle;
    this.name = attach.name;
    this.#session = session;
  }

  get backlog(): number {
    return this.#responses.length + this.waiting;
  }

  respond(correlationId: Value | undefined, { status, body }: Response): void {
    if (this.#isDetached) return;
    const { output, socket } = this.#session.connection;
    const encoder = output.payload.reset();
    encoder.value(fromComposite({ kind: 'properties', subject: String(status), correlationId }));
    encoder.descriptor(SECTION.applicationProperties);
    encoder.map(HTTP_RESPONSE);
    encoder.descriptor(SECTION.value);
    encoder.value(body);
    if (socket.reserve(encoder.length)) this.#responses.push(Buffer.from(encoder.view()));
    else this.#failForRoom();
    this.resume();
  }

  onFlow(flow: Composite<'flow'>): void {
    if (flow.linkCredit !== undefined) this.#credit = creditAfter(flow, this.#deliveryCount);
    this.#isDraining = flow.drain === true;
    this.#owesFlow ||= this.#isDraining || flow.echo === true;
    this.resume();
  }

  resume(): void {
    const session = this.#session;
    for (const response of this.#responses.splice(0, this.#credit)) {
      session.connection.socket.unreserve(response.length);
      if (!this.#isDetached && !session.transfers.send(this, [response], response.length, true, null)) this.#failForRoom();
      this.#useCredit(1);
    }
    if (this.#isDetached) return;
    if (this.#isDraining) this.#useCredit(this.#credit);
    if (this.#owesFlow && this.waiting === 0) {
      this.#owesFlow = false;
      session.sendFlow({ handle: this.handle, deliveryCount: this.#deliveryCount, linkCredit: this.#credit, drain: this.#isDraining });
    }
    for (const link of session.links()) if (link instanceof RequestLink && link.name === this.name) link.resume();
  }

  onDetached(): void {
    this.#isDetached = true;
    for (const response of this.#responses.splice(0)) this.#session.connection.socket.unreserve(response.length);
  }

  #useCredit(messages: number): void {
    this.#credit -= messages;
    this.#deliveryCount = (this.#deliveryCount + messages) >>> 0;
  }

  #failForRoom(): void {
    this.#session.failLink(this, new Fault('resource-limit-exceeded', 'the broker has no room for further responses'));
  }
}

/** The value is decoded from a copy, because a request outlives the turn. */
function bodyOf(payload: Uint8Array, sections: Sections): Value {
  if (sections.bodyFrom < 0) return NULL;
  const section = new Decoder(Buffer.from(payload.subarray(sections.bodyFrom, sections.bodyTo))).readValue();
  return section.type === 'described' ? section.value : NULL;
}
