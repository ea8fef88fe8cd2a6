import { type Composite, fromComposite } from '../../../../src/protocols/amqp/standard/codec/composites.js';
import { Encoder } from '../../../../src/protocols/amqp/standard/codec/encoder.js';
import { AMQP_FRAME, encodeFrame, SASL_FRAME } from '../../../../src/protocols/amqp/standard/codec/frames.js';
import { SECTION } from '../../../../src/protocols/amqp/standard/codec/sections.js';
import { stringValue, type Value } from '../../../../src/protocols/amqp/standard/codec/values.js';

export const OPEN: Composite<'open'> = { kind: 'open', containerId: 'test' };
export const BEGIN: Composite<'begin'> = { kind: 'begin', nextOutgoingId: 0, incomingWindow: 10_000, outgoingWindow: 10_000 };

const encoder = new Encoder();

export function frameOf(performative: Composite | null, payload: Uint8Array = new Uint8Array(0), channel = 0): Buffer {
  encodeFrame(encoder.reset(), performative?.kind.startsWith('sasl') ? SASL_FRAME : AMQP_FRAME, channel, performative, payload.length);
  return Buffer.concat([encoder.view(), payload]);
}

export function bytesOf(...values: readonly Value[]): Buffer {
  encoder.reset();
  for (const value of values) encoder.value(value);
  return Buffer.from(encoder.view());
}

export function section(name: keyof typeof SECTION, value: Value): Value {
  return { type: 'described', value, descriptor: { type: 'ulong', value: BigInt(SECTION[name]) } };
}

/** A message of one data section. */
export function dataOf(body: string | Buffer): Buffer {
  return bytesOf(section('data', { type: 'binary', value: Buffer.from(body) }));
}

export function plainInit(user: string, password: string): Composite<'sasl-init'> {
  return { kind: 'sasl-init', mechanism: 'PLAIN', initialResponse: Buffer.from(`\0${user}\0${password}`) };
}

export function senderAttach(handle: number, address: string | undefined): Composite<'attach'> {
  const target = fromComposite({ kind: 'target', address: address === undefined ? undefined : stringValue(address) });
  return { kind: 'attach', name: 'link', handle, role: false, source: fromComposite({ kind: 'source' }), target, initialDeliveryCount: 0 };
}

export function receiverAttach(handle: number, address: string, fields: Partial<Composite<'source'>> = {}): Composite<'attach'> {
  const source = fromComposite({ kind: 'source', address: stringValue(address), ...fields });
  return { kind: 'attach', name: 'link', handle, role: true, source, target: fromComposite({ kind: 'target' }) };
}

export function settlement(first: number, last: number, state?: Composite): Composite<'disposition'> {
  return { kind: 'disposition', role: true, first, last, settled: true, state: state && fromComposite(state) };
}
