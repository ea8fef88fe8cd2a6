import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import protobuf from 'protobufjs';
import { REQUEST_BYTES_MAX } from '../../../src/metadata/grpc/checked-definition.js';
import { INTROSPECTION_PATHS } from '../../../src/metadata/grpc/introspection-calls.js';
import { EXCHANGE_PATH } from '../../../src/metadata/peers/peer-link.js';
import { GRPC_METHODS } from '../../../src/protocols/rocketmq/grpc/methods.js';
import { ROOT } from '../../source-files.js';
import { type Inputs, NAME } from './inputs.js';

const PROTO = join(ROOT, 'src/metadata/grpc/proto');
const BYTES_MAX = REQUEST_BYTES_MAX - 4096;
const MUTATIONS = 3;
/** Stands in for a request that the product's own .proto files do not describe. */
const UNKNOWN_REQUEST = protobuf
  .parse('syntax = "proto3"; message M { repeated string a = 1; string b = 3; string c = 4; }')
  .root.lookupType('M');

export interface GrpcRoute {
  readonly listener: 'grpc' | 'rocketmq.grpc';
  readonly path: string;
  readonly request: protobuf.Type;
}

export function grpcRoutes(): GrpcRoute[] {
  const root = new protobuf.Root();
  root.resolvePath = (_origin, target) => join(PROTO, target);
  root.loadSync(readdirSync(PROTO, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.proto'))).resolveAll();
  const offers = root.define('robustmq.v1').nestedArray.filter((item) => item instanceof protobuf.Service);
  const described = offers.flatMap((offer) =>
    offer.methodsArray.map(
      ({ name, requestType }): GrpcRoute => ({
        listener: 'grpc',
        path: `/robustmq.v1.${offer.name}/${name}`,
        request: offer.lookupType(requestType),
      }),
    ),
  );
  return [
    ...described,
    ...[...INTROSPECTION_PATHS, EXCHANGE_PATH].map((path): GrpcRoute => ({ listener: 'grpc', path, request: UNKNOWN_REQUEST })),
    ...[...GRPC_METHODS.keys()].map((path): GrpcRoute => ({ listener: 'rocketmq.grpc', path, request: UNKNOWN_REQUEST })),
  ];
}

/** The first request is a plausible one. */
export function* grpcRequests({ request }: GrpcRoute, inputs: Inputs): Generator<readonly [what: string, message: Uint8Array]> {
  const plausible = messageOf(request, inputs, false);
  yield ['plausible', plausible];
  yield ['malformed', inputs.broken(plausible)];
  yield ['deep', Buffer.alloc(20_000, (15 << 3) | WireType.StartGroup)];
  const list = fieldsOf(request).find(({ repeated, map, resolvedType }) => repeated || map || resolvedType instanceof protobuf.Type);
  const empty = delimited(list?.id ?? 1, new Uint8Array(0));
  yield [
    'wide',
    Buffer.concat([plausible, Buffer.alloc(list?.repeated && request !== UNKNOWN_REQUEST ? BYTES_MAX : inputs.size(BYTES_MAX), empty)]),
  ];
  for (let count = 0; count < MUTATIONS; count += 1) yield ['an odd field', messageOf(request, inputs, true)];
}

/** An address comes first, so that a request that is cut short still has it. */
function fieldsOf(type: protobuf.Type): protobuf.Field[] {
  return type.fieldsArray.toSorted((left, right) => Number(right.name === 'address') - Number(left.name === 'address'));
}

/** @param isOdd one field gets an odd value. */
function messageOf(type: protobuf.Type, inputs: Inputs, isOdd: boolean): Uint8Array {
  const chosen = type.oneofsArray.map(({ fieldsArray }) => inputs.pick(fieldsArray));
  const fields = fieldsOf(type).filter((field) => field.partOf === null || chosen.includes(field));
  const odd = isOdd && fields.length > 0 ? inputs.pick(fields) : null;
  return Buffer.concat(fields.map((field) => fieldOf(field, inputs, field === odd)));
}

function fieldOf(field: protobuf.Field, inputs: Inputs, isOdd: boolean): Uint8Array {
  const { id, name, type, resolvedType } = field;
  // The broker would connect to a joining node, so the address is always one that it refuses.
  if (name === 'address') return delimited(id, Buffer.from('\0'));
  if (isOdd && field.repeated && inputs.random.below(2) === 0) return Buffer.concat(Array(10_000).fill(fieldOf(field, inputs, false)));
  if (resolvedType instanceof protobuf.Type) return delimited(id, messageOf(resolvedType, inputs, isOdd));
  if (type === 'string' || type === 'bytes') {
    const plain = /tenant|after|token|json/i.test(name) ? '' : NAME;
    return delimited(id, Buffer.from(isOdd ? inputs.text(inputs.size(BYTES_MAX) / 2) : plain));
  }
  const number = isOdd ? inputs.pick([-1, 99, 2 ** 31, Number.MAX_SAFE_INTEGER]) : Number(resolvedType !== null);
  return new BinaryWriter().tag(id, WireType.Varint).int64(number).finish();
}

function delimited(id: number, bytes: Uint8Array): Uint8Array {
  return new BinaryWriter().tag(id, WireType.LengthDelimited).bytes(bytes).finish();
}
