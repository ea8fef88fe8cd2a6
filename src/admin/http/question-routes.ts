import * as z from 'zod';
import { parseBoundedJson } from '../../base/bounded-json.js';
import type { AnyQuestion, HttpPlace } from '../questions/question.js';

/*
  From a request to what is asked: fields in the path, then those of the body (POST and PUT), then those of the query. What comes in path and
  query is text; the form of the question says what it is meant to be.
*/

export const API_PREFIX = '/api/v1';

/** Stands in a path for a name that is in the query: `/mqtt/retained/-?topic=..`. Clients remove `.` and `..` from paths, even if escaped. */
const NAME_IN_QUERY = '-';

export interface QuestionRoute {
  readonly question: AnyQuestion;
  readonly http: HttpPlace;
  /** As fastify writes it: `/api/v1/mqtt/clients/:clientId`. */
  readonly url: string;
  /** Whether fields beside those of the path are in the body. */
  readonly hasBody: boolean;
  /** JSON schemas of the fields that are asked. */
  readonly fields: Readonly<Record<string, FieldSchema>>;
  readonly required: readonly string[];
}

export type FieldSchema = z.core.JSONSchema.BaseSchema;

type RequestFields = Pick<QuestionRoute, 'fields' | 'required'>;

export function routesOf(questions: readonly AnyQuestion[]): readonly QuestionRoute[] {
  return questions.flatMap((question) => {
    const { http, asks } = question;
    if (http === null) return [];
    // Converting the schemas of all routes at once would delay the first request.
    let converted: RequestFields | undefined;
    const request = (): RequestFields => {
      converted ??= requestFieldsOf(asks);
      return converted;
    };
    return {
      question,
      http,
      url: API_PREFIX + http.path.replace(/\{(\w+)\}/g, ':$1'),
      hasBody: http.method === 'POST' || http.method === 'PUT',
      get fields() {
        return request().fields;
      },
      get required() {
        return request().required;
      },
    };
  });
}

function requestFieldsOf(asks: z.ZodType): RequestFields {
  const schema = z.toJSONSchema(asks, { io: 'input', unrepresentable: 'any' });
  const fields = Object.fromEntries(
    Object.entries(schema.properties ?? {}).flatMap(([name, field]) => (typeof field === 'object' ? [[name, field] as const] : [])),
  );
  return { fields, required: schema.required ?? [] };
}

/** Names of the fields in a path. */
export function pathFields(path: string): readonly string[] {
  return [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
}

/** What is asked, as far as it was given; the form of the question judges it. */
export function askOf(
  { hasBody, fields }: QuestionRoute,
  params: Readonly<Record<string, string>>,
  query: Readonly<Record<string, unknown>>,
  body: unknown,
): object {
  const given = hasBody && typeof body === 'object' && body !== null ? body : {};
  const names = Object.entries(params).map(([name, text]) => [name, text === NAME_IN_QUERY ? (query[name] ?? text) : text]);
  // Ignoring `?tenant=` beside a body would change the default tenant instead.
  const queried = Object.entries(query).filter(([name]) => !hasBody || (Object.hasOwn(fields, name) && !Object.hasOwn(given, name)));
  const texts = Object.fromEntries([...queried, ...names]);
  return { ...given, ...Object.fromEntries(Object.entries(texts).map(([name, value]) => [name, typed(value, fields[name])])) };
}

function typed(value: unknown, schema: FieldSchema | undefined): unknown {
  if (typeof value !== 'string' || schema === undefined) return value;
  const { type } = schema;
  const isNumber = type === 'integer' || type === 'number' || isOneOf(schema, 'number') || isOneOf(schema, 'integer');
  if (isNumber && /^-?\d+(\.\d+)?$/.test(value)) return Number(value);
  if (type === 'boolean' || isOneOf(schema, 'boolean')) return value === 'true' ? true : value === 'false' ? false : value;
  return type === 'object' || type === 'array' ? objectOf(value) : value;
}

/** An object or array in a query is written as JSON. Other text stays as it is, and the form of the question refuses it. */
function objectOf(text: string): unknown {
  try {
    return parseBoundedJson(text);
  } catch {
    return text;
  }
}

/** `expected` is a number or null; `qos` is one of three numbers. */
function isOneOf({ anyOf, enum: values }: FieldSchema, type: string): boolean {
  if (values?.some((value) => typeof value === type)) return true;
  return anyOf?.some((choice) => typeof choice === 'object' && choice.type === type) ?? false;
}
