import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { whenThemeChanges } from '../shell/theme.js';
import { t } from '../texts/texts.js';
import { timeOfDay } from './numbers.js';

/*
  Lines over time. The legend shows the latest values, or those under the pointer; screen readers also get the peak of each line.

    <Chart title="Messages" times={atMs} lines={[{ name: 'In', values }]} format={rate} />
*/

export interface Line {
  readonly name: string;
  /** One for each time; null where the value is unknown. */
  readonly values: readonly (number | null)[];
  /** Names a `--line-*` of `colours.css`. By default the place of the line decides. */
  readonly colour?: string;
}

export interface ChartProps {
  readonly title: string;
  /** Milliseconds since the epoch, the oldest first. */
  readonly times: readonly number[];
  readonly lines: readonly Line[];
  readonly format: (value: number) => string;
}

const HEIGHT = 150;
const COLOURS = ['in', 'out', 'third', 'bad'];
/** Lines differ in their dashes too, so that colour is not the only difference. */
const DASHES = [[], [7, 3], [2, 3], [9, 3, 2, 3]];
const AXIS_FONT = '11px system-ui, sans-serif';
const AXIS_CHARACTER_PX = 6.5;
/** A short history is stretched over the chart, but never to fewer points than this. */
const POINTS_MIN = 12;

export function Chart({ title, times: allTimes, lines: allLines, format }: ChartProps): JSX.Element {
  const place = useRef<HTMLDivElement>(null);
  const chart = useRef<uPlot | null>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  const firstKnown = allTimes.findIndex((_, at) => allLines.some(({ values }) => values[at] !== null));
  const start = Math.max(0, Math.min(firstKnown, allTimes.length - POINTS_MIN));
  const times = allTimes.slice(start);
  const lines = allLines.map((line, at) => ({ colour: COLOURS[at % COLOURS.length], ...line, values: line.values.slice(start) }));
  const data = useRef<uPlot.AlignedData>([[]]);
  data.current = [times.map((atMs) => atMs / 1000), ...lines.map(({ values }) => values)];

  useEffect(() => {
    const element = place.current;
    if (element === null) return;
    const draw = (): void => {
      chart.current?.destroy();
      chart.current = new uPlot(optionsOf(element, lines, format, setPointed), data.current, element);
    };
    draw();
    const sizes = new ResizeObserver(() => chart.current?.setSize({ width: element.clientWidth, height: HEIGHT }));
    sizes.observe(element);
    const endTheme = whenThemeChanges(draw);
    return () => {
      endTheme();
      sizes.disconnect();
      chart.current?.destroy();
      chart.current = null;
    };
  }, [lines.map(({ name }) => name).join()]);
  useEffect(() => chart.current?.setData(data.current), [allTimes.at(-1), allTimes[0], firstKnown]);

  const isPointing = pointed !== null && pointed < times.length;
  return (
    <figure class="chart" aria-label={title}>
      <figcaption>
        <h3>{title}</h3>
        {isPointing && <span class="quiet">{timeOfDay(times[pointed])}</span>}
        <ul class="legend">
          {lines.map(({ name, values, colour }, at) => {
            const value = (isPointing ? values[pointed] : values.at(-1)) ?? null;
            return (
              <li key={name}>
                <svg aria-hidden="true" width="16" height="4" style={{ stroke: `var(--line-${colour}, var(--quiet))` }}>
                  <path d="M0 2h16" stroke-width="2.5" stroke-dasharray={DASHES[at % DASHES.length].join(' ')} />
                </svg>
                {name} <b>{value === null ? '–' : format(value)}</b>
              </li>
            );
          })}
        </ul>
        <span class="unseen">{lines.map((line) => peakOf(line, times, format)).join(' ')}</span>
      </figcaption>
      <div ref={place} aria-hidden="true" />
      {firstKnown < 0 && <p class="quiet no-data">{t.charts.collecting}</p>}
    </figure>
  );
}

function peakOf({ name, values }: Line, times: readonly number[], format: (value: number) => string): string {
  const peak = Math.max(...values.map((value) => value ?? -1));
  return peak < 0 ? '' : t.charts.peak(name, format(peak), timeOfDay(times[values.indexOf(peak)]));
}

function optionsOf(
  element: HTMLElement,
  lines: readonly Line[],
  format: (value: number) => string,
  onPoint: (at: number | null) => void,
): uPlot.Options {
  const axis = { stroke: resolved(element, 'var(--quiet)'), font: AXIS_FONT, ticks: { show: false } };
  // Sizes are shown in powers of 1,024, so only binary steps give round labels.
  const steps = format(1024).includes('KiB') ? Array.from({ length: 50 }, (_, power) => 2 ** power) : decimalSteps(format);
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [8, 22, 0, 0],
    cursor: { y: false, points: { size: 6 }, drag: { x: false, y: false } },
    legend: { show: false },
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
    scales: { y: { range: (_chart, _least, most) => [0, Math.max(most * 1.15, 1)] } },
    axes: [
      { ...axis, size: 22, space: 80, grid: { show: false }, values: (_chart, seconds) => timeLabels(seconds) },
      {
        ...axis,
        space: 28,
        incrs: steps,
        grid: { stroke: resolved(element, 'var(--line)'), width: 1 },
        size: (_chart, labels) => 12 + AXIS_CHARACTER_PX * Math.max(0, ...(labels ?? []).map(({ length }) => length)),
        values: (_chart, values) => values.map((value) => format(value)),
      },
    ],
    series: [
      {},
      ...lines.map(({ colour }, at): uPlot.Series => {
        const stroke = resolved(element, `var(--line-${colour}, var(--quiet))`);
        return { stroke, fill: stroke.replace(')', ', 0.07)'), width: 1.75, dash: DASHES[at % DASHES.length], points: { show: false } };
      }),
    ],
  };
}

/** Steps of 1, 2 and 5, without those too small for the format to tell apart. */
function decimalSteps(format: (value: number) => string): number[] {
  const steps = Array.from({ length: 16 }, (_, power) => [1, 2, 5].map((step) => (step * 10 ** power) / 10)).flat();
  return steps.filter((step) => step >= 1 || format(0.1) !== format(0));
}

/** Labels have seconds only where minutes would repeat. */
function timeLabels(seconds: readonly number[]): string[] {
  const times = seconds.map((at) => timeOfDay(at * 1000));
  return seconds.every((at) => at % 60 === 0) ? times.map((time) => time.slice(0, 5)) : times;
}

/** A canvas knows neither variables nor `light-dark()`, so the browser resolves the colour to `rgb(...)` first. */
function resolved(element: HTMLElement, colour: string): string {
  const probe = document.createElement('span');
  probe.style.color = colour;
  element.append(probe);
  const found = getComputedStyle(probe).color;
  probe.remove();
  return found;
}
