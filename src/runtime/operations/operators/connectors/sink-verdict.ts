import type { ConnectorDetails } from '../../../../admin/questions/connector-forms.js';
import type { ExplainedRecord, SinkVerdict } from '../../../../admin/questions/sink-explain.js';
import type { DryRun } from '../../../../connectors/control/ports.js';

/*
  A sink keeps no note of single records. What it has done with one follows from its position, its dead letters, and a dry run of its
  current definition. Where those leave it open, the verdict is `unknown`.
*/

/** `settled`: the dead letter was retried or discarded. `unsure`: none was found, but not all of them could be read. */
export type LetterSearch =
  | { readonly kind: 'waiting'; readonly number: number; readonly reason: string; readonly refusedAtMs: number }
  | { readonly kind: 'none' | 'settled' | 'unsure' };

export interface SinkEvidence {
  readonly sink: Pick<ConnectorDetails, 'state' | 'partitions' | 'lastError' | 'untilMs' | 'sql'>;
  /** The record's expiry has passed, and the sink has left out such records. */
  readonly mayHaveExpired?: boolean;
  readonly record: ExplainedRecord;
  readonly run: Pick<DryRun, 'mistake'> & { readonly results: readonly Pick<DryRun['results'][number], 'rows' | 'fault'>[] };
  readonly findLetter: () => Promise<LetterSearch>;
}

export async function verdictOf(evidence: SinkEvidence): Promise<SinkVerdict> {
  const { sink, record, run } = evidence;
  const position = sink.partitions.find(({ stream, partition }) => stream === record.stream && partition === record.partition);
  const isPassed = position !== undefined && record.offset >= position.first && record.offset < position.next;
  const letter: LetterSearch = isPassed ? await evidence.findLetter() : { kind: 'none' };
  if (letter.kind === 'waiting')
    return say(
      'dead-letter',
      `The record was refused at ${timeOf(letter.refusedAtMs)}: ${letter.reason}`,
      `It waits as dead letter ${letter.number}.`,
    );
  if (letter.kind === 'settled')
    return say('unknown', 'The record had a dead letter, which was then retried with success or discarded. Look in the target.');
  if (isPassed && record.offset < (position.unchangedFrom ?? position.next))
    return say('unknown', 'The sink may have passed the record with other filters, another rule or another end. Look in the target.');
  if (run.mistake !== null) return say('unknown', `The rule of the sink cannot run: ${run.mistake.message}`);
  const result = run.results.at(0);
  if (result === undefined) return say('not-read', 'The record matches none of the current filters and streams of the sink.');
  if (position === undefined) return say('unknown', 'The sink reports no position in this partition.', ...stateOf(sink));
  if (record.offset < position.first)
    return say(
      'before-start',
      `The sink began in this partition at offset ${position.first}, when it was created, reset or given this stream.`,
    );
  if (sink.untilMs !== null && (record.timestampMs >= sink.untilMs || (sink.state === 'finished' && !isPassed)))
    return say('after-end', `The record came after the end of the sink, which is now set to ${timeOf(sink.untilMs)}.`);

  const hasRule = sink.sql !== '';
  const isEmpty = result.rows.length === 0 && result.fault === null;
  if (hasRule && isEmpty) return say('not-selected', 'The current rule of the sink gives no row for the record.');
  // Without a rule, a dry run expects a JSON object, but some types of sinks pass any payload on.
  const faults = hasRule && result.fault !== null ? [`A dry run of the current rule fails on it: ${result.fault}`] : [];
  if (!isPassed)
    return say('waiting', `The sink has not confirmed the record yet. It is at offset ${position.next}.`, ...stateOf(sink), ...faults);
  if (letter.kind === 'unsure')
    return say('unknown', 'The sink has passed the record, but not all of its dead letters could be searched. Look in the target.');
  const passed = 'The sink has passed the record, and made no dead letter of it.';
  if (faults.length > 0) return say('unknown', passed, ...faults);
  if (evidence.mayHaveExpired === true) return say('unknown', passed, 'It was left out if it had expired by then. Look in the target.');
  if (isEmpty) return say('unknown', passed, 'The record has no payload, so only a sink that passes payloads on has written it.');
  return say('written', passed, ...(hasRule ? [`Rows that its rule gives: ${result.rows.length}.`] : []));
}

function say(verdict: SinkVerdict['verdict'], ...sentences: string[]): SinkVerdict {
  return { verdict, sentences };
}

function stateOf({ state, lastError }: SinkEvidence['sink']): string[] {
  if (state === 'running') return [];
  const isFailing = state === 'unavailable' || state === 'misconfigured';
  return [isFailing && lastError !== null ? `It is ${state}: ${lastError.text}` : `It is ${state}.`];
}

function timeOf(atMs: number): string {
  return new Date(atMs).toISOString();
}
