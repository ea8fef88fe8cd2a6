import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { TracePage as Piece } from '../../../src/admin/questions/mqtt-traces.js';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Form } from '../../parts/form.js';
import { Step } from '../../parts/list.js';
import { ProblemNotice } from '../../parts/notice.js';
import { size } from '../../parts/numbers.js';
import { Box, Page } from '../../parts/page.js';
import { bytesOf, download } from '../../parts/payload.js';
import { linkTo, type PlaceProps } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { TRACES_MAX } from './traces.js';

const AGAIN_MS = 1000;
/** A page has the lines that begin within this many bytes. */
const PAGE_BYTES = 60_000;
const NEW_LINE = 0x0a;

/** A trace in pages. The last page is shown first, and follows the trace as it is written. */
export function TracePage({ rest }: PlaceProps): JSX.Element {
  const [name] = rest;
  const [chosenStart, setChosenStart] = useState<number | null>(null);
  const traces = useAnswer('mqtt-trace-list', { limit: TRACES_MAX }, { everyMs: AGAIN_MS });
  const trace = traces.value?.items.find((row) => row.name === name);
  const bytes = trace?.bytes ?? 0;
  const lastStart = Math.max(0, bytes - PAGE_BYTES);
  const start = chosenStart ?? lastStart;
  // The byte before the page tells whether the page begins with a whole line.
  const request = traces.value && { name, offset: Math.max(0, start - 1) };
  const piece = useAnswer('mqtt-trace-read', request, { everyMs: trace?.isRunning && chosenStart === null ? AGAIN_MS : 0 });
  const text = useRef('');
  if (piece.value !== null && !piece.isAsking) text.current = linesOf(bytesOf(piece.value), start > 0);
  const onDownload = async (): Promise<string> => {
    const pieces: Uint8Array<ArrayBuffer>[] = [];
    for (let offset: number | null = 0; offset !== null;) {
      const read: Piece = await ask('mqtt-trace-read', { name, offset });
      pieces.push(bytesOf(read));
      offset = read.next;
    }
    download(`${name}.log`, pieces);
    return '';
  };
  return (
    <Page
      title={name}
      parent={{ title: t.traces.title, link: linkTo(['traces']) }}
      about={t.traces.oneAbout}
      actions={<Form isInline submit={t.payload.save} onSubmit={onDownload} />}
    >
      <ProblemNotice problem={traces.problem ?? piece.problem} />
      <Box title={t.traces.packets}>
        {lastStart > 0 && (
          <nav class="pages" aria-label={t.parts.pagesOf(t.traces.packets)}>
            <span>{t.parts.rowsOf(size(start), size(start + PAGE_BYTES), size(bytes))}</span>
            <Step isOff={start === 0} onStep={() => setChosenStart(Math.max(0, start - PAGE_BYTES))}>
              {t.parts.previous}
            </Step>
            <Step isOff={chosenStart === null} onStep={() => setChosenStart(start + PAGE_BYTES < lastStart ? start + PAGE_BYTES : null)}>
              {t.parts.next}
            </Step>
          </nav>
        )}
        <pre class="trace">
          {text.current === '' ? t.traces.empty : <ForeignText of={text.current} hasLines lengthMax={text.current.length} />}
        </pre>
      </Box>
    </Page>
  );
}

/** @param hasByteBefore the first byte precedes the page. */
function linesOf(bytes: Uint8Array, hasByteBefore: boolean): string {
  const end = bytes.indexOf(NEW_LINE, PAGE_BYTES - (hasByteBefore ? 0 : 1));
  return new TextDecoder().decode(bytes.subarray(hasByteBefore ? bytes.indexOf(NEW_LINE) + 1 : 0, end < 0 ? bytes.length : end + 1));
}
