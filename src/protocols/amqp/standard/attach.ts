import { Refusal, resourceText } from '../message/refusal.js';
import type { SubscribeOptions } from '../model/ports.js';
import { type FieldValue, longField } from '../wire/fields.js';
import { type Address, MANAGEMENT_ADDRESS, parseAddress, queueAddress } from './addresses.js';
import { type Composite, fromComposite, toComposite } from './codec/composites.js';
import { hasSymbol, integerIn, lookUp, pairsOf, stringValue, symbolArray, textIn, type Value } from './codec/values.js';
import { ConsumerLink } from './consumer-link.js';
import { Fault, faultOf } from './errors.js';
import { parseFilters } from './filters.js';
import { RELEASED } from './incoming-link.js';
import { RequestLink, ResponseLink } from './management-links.js';
import { type Link, type OpenSession, RECEIVER, RECEIVER_SETTLE_MODE, SENDER, SETTLE_MODE } from './ports.js';
import { PublisherLink } from './publisher-link.js';

const DIRECT_REPLY_TO = 'amq.rabbitmq.reply-to';
const VOLATILE_QUEUE = 'rabbitmq:volatile-queue';
const TEMPORARY_QUEUE = 'temporary-queue';
const OUTCOMES = symbolArray(['accepted', 'rejected', 'released', 'modified'].map((outcome) => `amqp:${outcome}:list`));
const DELETE_ON_CLOSE = pairsOf('symbol', { 'lifetime-policy': fromComposite({ kind: 'delete-on-close' }) });
const ARGUMENT_BY_PROPERTY = { 'rabbitmq:priority': 'x-priority', 'rabbitmq:consumer-timeout': 'x-consumer-timeout' };

type Attach = Composite<'attach'>;
type Terminus = Composite<'source' | 'target'>;

export interface Attached {
  readonly link: Link;
  readonly reply: Attach;
}

/** Returns what the client asks for that the broker does not implement, which ends the session. */
export function unsupportedIn(attach: Attach): string | null {
  if (toComposite(attach.target)?.kind === 'coordinator') return 'Transactions';
  if ((attach.unsettled?.length ?? 0) > 0 || attach.incompleteUnsettled === true) return 'Link recovery';
  const settlesSecond = attach.rcvSettleMode === RECEIVER_SETTLE_MODE.second && attach.sndSettleMode !== SETTLE_MODE.settled;
  return settlesSecond ? 'rcv-settle-mode second' : null;
}

/** The broker's attach without the terminus of its own end, which is how a link is refused (§2.6.3). */
export function emptyReply(attach: Attach): Attach {
  const { kind, name, handle, sndSettleMode, rcvSettleMode } = attach;
  const shared = { kind, name, handle, sndSettleMode, rcvSettleMode };
  if (attach.role === SENDER) return { ...shared, role: RECEIVER, source: attach.source };
  return { ...shared, role: SENDER, target: attach.target, initialDeliveryCount: 0 };
}

/** Finds or makes the node that a client's attach names, and opens the link to it. */
export class Attachment {
  readonly #session: OpenSession;
  readonly #attach: Attach;
  readonly #done: (result: Attached | Fault) => void;
  #temporaryQueue: string | null = null;

  constructor(session: OpenSession, attach: Attach, done: (result: Attached | Fault) => void) {
    this.#session = session;
    this.#attach = attach;
    this.#done = done;
  }

  /** A malformed terminus throws `WireViolation`, before anything is done. */
  start(): void {
    const attach = this.#attach;
    const kind = attach.role === SENDER ? 'target' : 'source';
    const terminus = toComposite(attach[kind]);
    if (terminus?.kind !== kind) {
      this.#refuse(new Fault('invalid-field', `Attach refused: the link has no ${kind}`));
      return;
    }
    const text = textIn(terminus.address);
    const address = text === undefined ? undefined : parseAddress(text);
    if (terminus.dynamic === true) this.#toDynamicNode(terminus);
    else if (text === MANAGEMENT_ADDRESS) this.#toManagement();
    else if (terminus.kind === 'target' && terminus.address === undefined) this.#publish(null, attach.target);
    else if (address === undefined) this.#refuse(new Fault('invalid-field', `Attach refused: bad address '${text ?? ''}'`));
    else if (address.kind === 'queue') this.#toQueue(terminus, address);
    else if (terminus.kind === 'target') this.#publish(address, attach.target);
    else this.#fromExchange(terminus, address);
  }

  #toManagement(): void {
    const attach = this.#attach;
    const { source, target, properties } = attach;
    const reply = { ...emptyReply(attach), source, target, properties };
    if (attach.role === SENDER) {
      this.#done({ link: new RequestLink(this.#session, attach), reply: { ...reply, maxMessageSize: this.#messageBytesMax() } });
    } else this.#done({ link: new ResponseLink(this.#session, attach), reply: { ...reply, sndSettleMode: SETTLE_MODE.settled } });
  }

  #toDynamicNode(terminus: Terminus): void {
    if (terminus.kind === 'source' && hasSymbol(terminus.capabilities, VOLATILE_QUEUE)) {
      if (this.#attach.sndSettleMode === SETTLE_MODE.settled) this.#consume(DIRECT_REPLY_TO, terminus);
      else this.#refuse(new Fault('not-implemented', 'a volatile queue needs snd-settle-mode settled'));
      return;
    }
    this.#declareTemporaryQueue((queue) => {
      if (terminus.kind === 'source') this.#consume(queue, terminus);
      else
        this.#publish({ kind: 'queue', queue, declares: false }, fromComposite({ kind: 'target', ...dynamicNode(queue, TEMPORARY_QUEUE) }));
    });
  }

  #toQueue(terminus: Terminus, address: Extract<Address, { kind: 'queue' }>): void {
    const { client } = this.#session.connection;
    const { queue } = address;
    const open = (): void => (terminus.kind === 'source' ? this.#consume(queue, terminus) : this.#publish(address, this.#attach.target));
    if (client.findQueue(queue) !== undefined) open();
    else if (!address.declares) this.#refuse(new Fault('not-found', `no ${resourceText('queue', queue, client.access.vhost.name)}`));
    else {
      const spec = { name: queue, isDurable: (terminus.durable ?? 0) > 0, isExclusive: false, isAutoDelete: false, arguments: [] };
      client.declareQueue(spec, this.#then(open));
    }
  }

  #fromExchange(source: Composite<'source'>, address: Extract<Address, { kind: 'exchange' }>): void {
    if (!address.isVersion1 || address.exchange === '') {
      this.#refuse(new Fault('invalid-field', `Attach refused: '${textIn(source.address)}' is not the address of a queue`));
      return;
    }
    this.#declareTemporaryQueue((queue) => {
      this.#session.connection.client.bind(
        { source: address.exchange, destinationKind: 'queue', destination: queue, routingKey: address.key ?? '', arguments: [] },
        this.#then(() => this.#consume(queue, source)),
      );
    });
  }

  #declareTemporaryQueue(next: (queue: string) => void): void {
    this.#session.connection.client.declareQueue(
      { name: '', isDurable: false, isExclusive: true, isAutoDelete: false, arguments: [] },
      this.#then(({ queue }) => {
        this.#temporaryQueue = queue.name;
        next(queue.name);
      }),
    );
  }

  #publish(address: Address | null, target: Value | undefined): void {
    const refusal =
      address === null ? null : this.#session.connection.client.checkExchange(address.kind === 'queue' ? '' : address.exchange);
    if (refusal !== null) {
      this.#refuse(faultOf(refusal));
      return;
    }
    const reply = {
      ...emptyReply(this.#attach),
      rcvSettleMode: RECEIVER_SETTLE_MODE.first,
      target,
      maxMessageSize: this.#messageBytesMax(),
    };
    this.#done({ link: new PublisherLink(this.#session, this.#attach, address, this.#temporaryQueue), reply });
  }

  #consume(queue: string, wanted: Composite<'source'>): void {
    const attach = this.#attach;
    const { client, socket } = this.#session.connection;
    const isStream = client.findQueue(queue)?.type === 'stream';
    const filters = parseFilters(wanted.filter ?? [], isStream, () => socket.epochMs);
    if (filters instanceof Fault) {
      this.#refuse(filters);
      return;
    }
    const sendsSettled = attach.sndSettleMode === SETTLE_MODE.settled;
    const options: SubscribeOptions = {
      queue,
      name: attach.name.slice(0, 255),
      prefetch: 0,
      isExclusive: false,
      acceptsAtOnce: sendsSettled,
      arguments: [...consumerArguments(attach), ...filters.arguments],
      ...(filters.filter && { filter: filters.filter }),
    };
    const link = new ConsumerLink(this.#session, attach, options, this.#temporaryQueue);
    link.subscribe((result) => {
      if (result instanceof Fault) {
        client.closeChannels([link.channel], false);
        this.#refuse(result);
        return;
      }
      const source = fromComposite({
        ...wanted,
        capabilities: undefined,
        ...(wanted.dynamic === true && dynamicNode(result.queue.name, queue === DIRECT_REPLY_TO ? VOLATILE_QUEUE : TEMPORARY_QUEUE)),
        distributionMode: isStream ? 'copy' : 'move',
        filter: wanted.filter && filters.inForce,
        defaultOutcome: RELEASED,
        outcomes: OUTCOMES,
      });
      const sndSettleMode = sendsSettled ? SETTLE_MODE.settled : SETTLE_MODE.unsettled;
      this.#done({ link, reply: { ...emptyReply(attach), sndSettleMode, source, maxMessageSize: attach.maxMessageSize } });
    });
  }

  /** The next step may look queues up, which needs a model that is ready. */
  #then<Result>(next: (result: Result) => void): (result: Result | Refusal) => void {
    return (result) => {
      if (result instanceof Refusal) this.#refuse(faultOf(result));
      else this.#session.connection.whenReady(() => next(result));
    };
  }

  #refuse(fault: Fault): void {
    if (this.#temporaryQueue === null) this.#done(fault);
    else this.#session.connection.client.deleteQueue(this.#temporaryQueue, false, false, () => this.#done(fault));
  }

  #messageBytesMax(): bigint {
    return BigInt(this.#session.connection.socket.settings.messageBytesMax);
  }
}

function dynamicNode(queue: string, capability: string): Omit<Composite<'target'>, 'kind'> {
  return {
    address: stringValue(queueAddress(queue)),
    durable: 0,
    expiryPolicy: 'link-detach',
    timeout: 0,
    dynamic: true,
    dynamicNodeProperties: DELETE_ON_CLOSE,
    capabilities: symbolArray([capability]),
  };
}

function consumerArguments(attach: Attach): [string, FieldValue][] {
  return Object.entries(ARGUMENT_BY_PROPERTY).flatMap(([property, argument]): [string, FieldValue][] => {
    const value = integerIn(lookUp(attach.properties, property));
    return value !== undefined && Number.isSafeInteger(value) ? [[argument, longField(value)]] : [];
  });
}
