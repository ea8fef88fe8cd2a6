import { PAGE_MAX, type Page, type PageAsk, type Question, type Silence } from '../../admin/questions/question.js';
import { EXIT } from '../command-line.js';
import { json, numberText } from './columns.js';
import { joinSilence, warnOfSilence } from './node-client.js';
import type { RunCall } from './verb.js';

/** What there is of a list, as far as it was asked for. */
export interface Rows<Row> extends Silence {
  readonly items: readonly Row[];
  readonly isCut: boolean;
  /** Present if the broker has left rows out. */
  readonly isPartial?: true;
}

/** Asks for page after page of a list until so many rows are there. */
export async function readList<A extends PageAsk, Row>(
  { node, terminal }: RunCall,
  question: Question<A, Page<Row>>,
  ask: A,
): Promise<Rows<Row>> {
  const items: Row[] = [];
  let silence = joinSilence();
  let after: string | null = '';
  let isPartial = false;
  while (after !== null && items.length < ask.limit && !terminal.signal.aborted) {
    const page: Page<Row> = await node.put(question, { ...ask, after, limit: Math.min(PAGE_MAX, ask.limit - items.length) });
    items.push(...page.items);
    silence = joinSilence(silence, page);
    after = page.next;
    isPartial ||= ('isPartial' in page && page.isPartial === true) || ('isCut' in page && page.isCut === true);
  }
  if (isPartial) terminal.err('the broker has too many entries to list them all; use a filter to find the others\n');
  return { items, isCut: after !== null, ...(isPartial && { isPartial }), ...silence };
}

/** Shows a list. @returns the exit code. */
export async function showRows<A extends PageAsk, Row>(
  call: RunCall,
  question: Question<A, Page<Row>>,
  ask: A,
  textOf: (rows: readonly Row[]) => string,
): Promise<number> {
  const { form, terminal } = call;
  const rows = await readList(call, question, ask);
  if (form === 'json') await terminal.out(json(rows));
  else {
    await terminal.out(textOf(rows.items));
    if (rows.isCut) terminal.err(`showing the first ${numberText(rows.items.length)}; use --limit to see more\n`);
  }
  return warnOfSilence(terminal, rows) || rows.isPartial ? EXIT.failure : EXIT.ok;
}

/** Does one change, and says the sentence of the server. @returns the exit code. */
export async function tellDone<A extends object, R extends { readonly text: string }>(
  call: RunCall,
  question: Question<A, R>,
  ask: A,
): Promise<number> {
  return await showDone(call, await call.node.put(question, ask));
}

export async function showDone({ form, terminal }: RunCall, answer: { readonly text: string }): Promise<number> {
  await terminal.out(form === 'json' ? json(answer) : `${answer.text}\n`);
  return EXIT.ok;
}
