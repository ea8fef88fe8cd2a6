import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { ask, Problem } from '../../api/ask.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { ProblemNotice } from '../../parts/notice.js';
import { Box, Page } from '../../parts/page.js';
import { linkTo, type PlaceProps } from '../../shell/route.js';
import { t } from '../../texts/texts.js';

const AGAIN_MS = 1000;
/** The end of a long trace is what one looks at. */
const SHOWN_MAX = 60_000;

/** A trace as it is written, the newest packets last. */
export function TracePage({ rest }: PlaceProps): JSX.Element {
  const [name] = rest;
  const [text, setText] = useState('');
  const [problem, setProblem] = useState<Problem | null>(null);
  const offset = useRef(0);
  useEffect(() => {
    const stop = new AbortController();
    const decoder = new TextDecoder();
    let timer = 0;
    const read = async (): Promise<void> => {
      try {
        const page = await ask('mqtt-trace-read', { name, offset: offset.current }, stop.signal);
        const bytes = Uint8Array.from(atob(page.base64), (sign) => sign.charCodeAt(0));
        offset.current += bytes.length;
        setProblem(null);
        if (bytes.length > 0) setText((before) => (before + decoder.decode(bytes, { stream: true })).slice(-SHOWN_MAX));
        timer = window.setTimeout(read, page.next === null ? AGAIN_MS : 0);
      } catch (error) {
        if (stop.signal.aborted) return;
        setProblem(error instanceof Problem ? error : new Problem(1, String(error)));
        timer = window.setTimeout(read, AGAIN_MS);
      }
    };
    void read();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [name]);
  return (
    <Page title={name} parent={{ title: t.traces.title, link: linkTo(['traces']) }} about={t.traces.oneAbout}>
      <ProblemNotice problem={problem} />
      <Box title={t.traces.packets}>
        <pre class="trace">{text === '' ? t.traces.empty : <ForeignText of={text} hasLines lengthMax={SHOWN_MAX} />}</pre>
      </Box>
    </Page>
  );
}
