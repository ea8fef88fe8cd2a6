import * as z from 'zod';
import type { DeepReadonly, Infer, InferFields } from '../../settings/infer.js';
import { DONE, type Done, type Need, openObject, type Page, pageAsk, pageOf, type Question } from './question.js';

/*
  Resources of the catalogue: lists, and what is written and deleted whole. Every kind is asked for alike. What a value must be like beyond its
  form is judged by the catalogue itself.
*/

/** With the revision of the catalogue that it has had since. */
export type Kept<V> = V & { readonly revision: number };

const listAsk = z.strictObject({
  ...pageAsk,
  tenant: z.string().max(255).default('').describe('Only this tenant'),
  prefix: z.string().max(255).default('').describe('Only names with this prefix'),
});
export type ResourceListAsk = Infer<typeof listAsk>;

const expected = z.int().min(0).nullable().default(null).describe('Fail unless the object has this revision; 0: fail if it exists');
export type Expecting = InferFields<{ expected: typeof expected }>;

/** `V` is a resource and `K` its key. */
export interface ResourceQuestions<V extends object, K extends object, Noun extends string = string, Put = unknown, Delete = unknown> {
  readonly list: Question<ResourceListAsk, Page<Kept<V>>, `mqtt-${Noun}-list`, z.input<typeof listAsk>>;
  readonly put: Question<V & Expecting, Done, `mqtt-${Noun}-put`, Put>;
  readonly delete: Question<K & Expecting, Done, `mqtt-${Noun}-delete`, Delete>;
}

type ChangeInput<Fields extends z.ZodRawShape> = DeepReadonly<z.input<z.ZodObject<Fields & { expected: typeof expected }>>>;

interface ResourcePlan<Noun, Value, Key> {
  /** `acl-rule`: questions are `mqtt-acl-rule-list`, ... */
  readonly noun: Noun;
  /** For sentences: `access rules`. */
  readonly plural: string;
  /** Of the list; one resource is below it, by `keyPath`: `/{name}`. */
  readonly path: string;
  readonly keyPath: string;
  /** How the list is sorted, in words; without it by tenant and name. */
  readonly order?: string;
  /** The callers that may write and delete. Every viewer may list the resources of its tenant. */
  readonly changedBy: Need;
  readonly value: Value;
  readonly key: Key;
}

/** Defines the operations that list, write and delete one kind of resource. */
export function resourceQuestions<Noun extends string, Value extends z.ZodRawShape, Key extends z.ZodRawShape>(
  plan: ResourcePlan<Noun, Value, Key>,
): ResourceQuestions<InferFields<Value>, InferFields<Key>, Noun, ChangeInput<Value>, ChangeInput<Key>>;
export function resourceQuestions(plan: ResourcePlan<string, object, object>): ResourceQuestions<object, object> {
  const one = `${/^[aeio]/.test(plan.plural) ? 'an' : 'a'} ${plan.plural.replace(/s$/, '')}`;
  const { noun, plural, path, keyPath, order = 'by tenant and name' } = plan;
  return {
    list: {
      name: `mqtt-${noun}-list`,
      summary: `Lists ${plural}, ${order}`,
      asks: listAsk,
      answers: pageOf(openObject({ ...plan.value, revision: z.int() })),
      http: { method: 'GET', path },
      role: 'viewer',
      tenantScope: 'own',
      isAudited: false,
    },
    put: {
      name: `mqtt-${noun}-put`,
      summary: `Creates or replaces ${one}`,
      asks: z.strictObject({ ...plan.value, expected }),
      answers: DONE,
      http: { method: 'PUT', path: path + keyPath },
      ...plan.changedBy,
      isAudited: true,
    },
    delete: {
      name: `mqtt-${noun}-delete`,
      summary: `Deletes ${one}`,
      asks: z.strictObject({ ...plan.key, expected }),
      answers: DONE,
      http: { method: 'DELETE', path: path + keyPath },
      ...plan.changedBy,
      isAudited: true,
    },
  };
}
