import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import { whenThemeChanges } from '../shell/theme.js';
import { timeOfDay } from './numbers.js';

/*
  Lines over time. A sentence below says what they show, for those who do not see them.

    <Chart label="Messages" times={atMs} lines={[{ name: 'In', values, colour: 'in' }]} format={rate} about="Most at 14:03: 1,200/s." />
*/

export interface Line {
  readonly name: string;
  /** As many as times; null: not known. */
  readonly values: readonly (number | null)[];
  /** Of `colours.css`: `--line-in`. Lines differ in their dashes too. */
  readonly colour: 'in' | 'out' | 'bad';
}

export interface ChartProps {
  readonly label: string;
  /** Milliseconds since the epoch, the oldest first. */
  readonly times: readonly number[];
  readonly lines: readonly Line[];
  readonly format: (value: number) => string;
  readonly about: string;
  readonly height?: number;
}

const DASHES: Readonly<Record<Line['colour'], number[]>> = { in: [], out: [6, 3], bad: [2, 2] };
const AXIS_FONT = '12px system-ui, sans-serif';

export function Chart({ label, times, lines, format, about, height = 150 }: ChartProps): JSX.Element {
  const place = useRef<HTMLDivElement>(null);
  const chart = useRef<uPlot | null>(null);
  const data = [times.map((atMs) => atMs / 1000), ...lines.map(({ values }) => [...values])] as uPlot.AlignedData;
  const latest = useRef(data);
  latest.current = data;
  const form = `${label} ${lines.map(({ name }) => name).join()}`;

  // Drawn anew when `form` changes; data go in below.
  useEffect(() => {
    const element = place.current;
    if (element === null) return;
    const draw = (): void => {
      chart.current?.destroy();
      chart.current = new uPlot(optionsOf(element, lines, format, height), latest.current, element);
    };
    draw();
    const sizes = new ResizeObserver(() => chart.current?.setSize({ width: element.clientWidth, height }));
    sizes.observe(element);
    const endTheme = whenThemeChanges(draw);
    return () => {
      endTheme();
      sizes.disconnect();
      chart.current?.destroy();
      chart.current = null;
    };
  }, [form, height]);
  useEffect(() => chart.current?.setData(latest.current), [times, lines]);

  return (
    <figure class="chart">
      <div ref={place} aria-hidden="true" />
      <figcaption>{about}</figcaption>
    </figure>
  );
}

function optionsOf(element: HTMLElement, lines: readonly Line[], format: (value: number) => string, height: number): uPlot.Options {
  const style = getComputedStyle(element);
  const colour = (name: string): string => style.getPropertyValue(name).trim();
  const probe = (name: string): string => resolved(element, colour(name));
  const grid = { stroke: probe('--line'), width: 1 };
  const axis = { stroke: probe('--quiet'), font: AXIS_FONT, grid, ticks: { ...grid, size: 4 } };
  return {
    width: element.clientWidth,
    height,
    cursor: { points: { size: 6 } },
    legend: { live: true },
    scales: { y: { range: (_chart, _least, most) => [0, Math.max(most * 1.1, 1)] } },
    axes: [
      { ...axis, size: 26, space: 70, values: (_chart, seconds) => timeLabels(seconds) },
      { ...axis, size: 76, values: (_chart, values) => values.map((value) => format(value)) },
    ],
    series: [
      { value: (_chart, at) => (at === null ? '–' : timeOfDay(at * 1000)) },
      ...lines.map(
        ({ name, colour: line }): uPlot.Series => ({
          label: name,
          stroke: probe(`--line-${line}`),
          width: 1.6,
          dash: DASHES[line],
          points: { size: 4 },
          value: (_chart, value) => (value === null ? '–' : format(value)),
        }),
      ),
    ],
  };
}

/** With seconds where minutes would repeat. */
function timeLabels(seconds: readonly number[]): string[] {
  const times = seconds.map((at) => timeOfDay(at * 1000));
  return seconds.every((at) => at % 60 === 0) ? times.map((time) => time.slice(0, 5)) : times;
}

/** A canvas does not know `light-dark()`: the browser says what it comes to here. */
function resolved(element: HTMLElement, colour: string): string {
  const probe = document.createElement('span');
  probe.style.color = colour;
  element.append(probe);
  const found = getComputedStyle(probe).color;
  probe.remove();
  return found;
}
