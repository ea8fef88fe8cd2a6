import { WireType } from '@bufbuild/protobuf/wire';

/* The Protobuf messages of Sparkplug 3.0 §6.4.1. Fields are numbered from 1 in the order given here. Extensions are left out. */

export type Scalar = 'uint32' | 'uint64' | 'float' | 'double' | 'bool' | 'string' | 'bytes';

export type MessageName =
  | 'Payload'
  | 'Metric'
  | 'MetaData'
  | 'Template'
  | 'Parameter'
  | 'DataSet'
  | 'Row'
  | 'DataSetValue'
  | 'PropertySet'
  | 'PropertySetList'
  | 'PropertyValue';

export interface Field {
  readonly name: string;
  readonly type: Scalar | MessageName;
  readonly isRepeated: boolean;
}

/** A type in brackets is repeated. */
function fields(types: Readonly<Record<string, Field['type'] | [Field['type']]>>): Field[] {
  return Object.entries(types).map(([name, type]) => ({
    name,
    type: Array.isArray(type) ? type[0] : type,
    isRepeated: Array.isArray(type),
  }));
}

const VALUES = {
  int_value: 'uint32',
  long_value: 'uint64',
  float_value: 'float',
  double_value: 'double',
  boolean_value: 'bool',
  string_value: 'string',
} as const;

export const MESSAGES: Readonly<Record<MessageName, readonly Field[]>> = {
  Payload: fields({ timestamp: 'uint64', metrics: ['Metric'], seq: 'uint64', uuid: 'string', body: 'bytes' }),
  Metric: fields({
    name: 'string',
    alias: 'uint64',
    timestamp: 'uint64',
    datatype: 'uint32',
    is_historical: 'bool',
    is_transient: 'bool',
    is_null: 'bool',
    metadata: 'MetaData',
    properties: 'PropertySet',
    ...VALUES,
    bytes_value: 'bytes',
    dataset_value: 'DataSet',
    template_value: 'Template',
  }),
  MetaData: fields({
    is_multi_part: 'bool',
    content_type: 'string',
    size: 'uint64',
    seq: 'uint64',
    file_name: 'string',
    file_type: 'string',
    md5: 'string',
    description: 'string',
  }),
  Template: fields({ version: 'string', metrics: ['Metric'], parameters: ['Parameter'], template_ref: 'string', is_definition: 'bool' }),
  Parameter: fields({ name: 'string', type: 'uint32', ...VALUES }),
  DataSet: fields({ num_of_columns: 'uint64', columns: ['string'], types: ['uint32'], rows: ['Row'] }),
  Row: fields({ elements: ['DataSetValue'] }),
  DataSetValue: fields(VALUES),
  PropertySet: fields({ keys: ['string'], values: ['PropertyValue'] }),
  PropertySetList: fields({ propertyset: ['PropertySet'] }),
  PropertyValue: fields({
    type: 'uint32',
    is_null: 'bool',
    ...VALUES,
    propertyset_value: 'PropertySet',
    propertysets_value: 'PropertySetList',
  }),
};

/** A metric has at most one of these. */
export const VALUE_FIELDS: readonly string[] = MESSAGES.Metric.map(({ name }) => name).filter((name) => name.endsWith('_value'));

export const DEPTH_MAX = 32;
export const VALUES_MAX = 500_000;

export function isMessage(type: Field['type']): type is MessageName {
  return type in MESSAGES;
}

export function wireTypeOf(type: Field['type']): WireType {
  if (type === 'uint32' || type === 'uint64' || type === 'bool') return WireType.Varint;
  if (type === 'float') return WireType.Bit32;
  return type === 'double' ? WireType.Bit64 : WireType.LengthDelimited;
}
