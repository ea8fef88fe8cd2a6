import type { JSX } from 'preact';

/** Outlines on a grid of 16 by 16. */
const PATHS = {
  overview: 'M2 2h5v6H2zM9 2h5v3H9zM9 7h5v7H9zM2 10h5v4H2z',
  alarm: 'M2.5 12h11L12 10V6.5a4 4 0 0 0-8 0V10zM6.7 14.2h2.6',
  client: 'M5.5 2v3M10.5 2v3M3.5 5h9v2.5a4.5 4 0 0 1-9 0zM8 11.5v3',
  session: 'M14 8A6 6 0 1 1 2 8a6 6 0 0 1 12 0M8 4.5V8l2.5 1.5',
  topic: 'M6.5 2l-2 12M11.5 2l-2 12M2.5 5.5H14M2 10.5h11.5',
  subscription: 'M3 2.5A10.5 10.5 0 0 1 13.5 13M3 7a6 6 0 0 1 6 6M3 11.5A1.5 1.5 0 0 1 4.5 13H3z',
  queue: 'M1.5 4.5h13v7h-13zM5 4.5v7M8 4.5v7M11 4.5v7',
  exchange: 'M1.5 8h5M6.5 8l4-4.5h4M6.5 8h8M6.5 8l4 4.5h4',
  stream: 'M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3',
  consumer: 'M8 2v7M5 6.5l3 3 3-3M2 9.5V14h12V9.5',
  transaction: 'M2 5h12l-3-3M14 11H2l3 3',
  sink: 'M7 2.5H2v11h5M6 8h8.5M11.5 5l3 3-3 3',
  source: 'M9 2.5h5v11H9M1.5 8H10M7 5l3 3-3 3',
  filter: 'M2 2.5h12L9.5 8v4.5l-3 1.5V8z',
  schema: 'M6 2H4v4.5L2 8l2 1.5V14h2M10 2h2v4.5L14 8l-2 1.5V14h-2',
  lock: 'M3 7h10v7H3zM5 7V5a3 3 0 0 1 6 0v2M8 9.5v2',
  user: 'M10.8 5a2.8 2.8 0 1 1-5.6 0 2.8 2.8 0 0 1 5.6 0M2.5 14a5.5 4 0 0 1 11 0',
  rule: 'M8 1.5l5.5 2V8c0 3-2.5 5.5-5.5 6.5C5 13.5 2.5 11 2.5 8V3.5zM5.5 8l2 2 3-4',
  ban: 'M14 8A6 6 0 1 1 2 8a6 6 0 0 1 12 0M3.8 3.8l8.4 8.4',
  tenant: 'M3 14V2h7v12M10 6h3v8M1.5 14h13M5.5 5h2M5.5 8h2M5.5 11h2',
  key: 'M8 11a3 3 0 1 1-6 0 3 3 0 0 1 6 0M7.2 8.8L13.5 2.5M11.5 4.5l2 2',
  operator: 'M1.5 3h13v10h-13zM4.5 6l2 2-2 2M8.5 10h3',
  server: 'M2 2.5h12V7H2zM2 9h12v4.5H2zM4.5 4.8h.5M4.5 11.3h.5',
  backup: 'M1.5 2.5h13V6h-13zM3 6v7.5h10V6M6.5 9h3',
  bridge: 'M1.5 11h13M4 3v11M12 3v11M1.5 8L4 4.5c2 4 6 4 8 0L14.5 8',
  trace: 'M1.5 8h3L6 3l4 10 1.5-5h3',
  settings: 'M2 4h12M2 8h12M2 12h12M5.5 2.5v3M10.5 6.5v3M7 10.5v3',
  audit: 'M3 1.5h7l3 3v10H3zM5.5 7.5h5M5.5 10.5h5',
  menu: 'M2 4h12M2 8h12M2 12h12',
  check: 'M3 8.5l3.5 3.5L13 4.5',
} as const;

export type IconName = keyof typeof PATHS;

/** A decoration beside a text, hidden from screen readers. */
export function Icon({ name }: { readonly name: IconName }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}

/** The mark of RobustMQ, as in `icon.svg`: several protocols flow into one log. */
export function Mark(): JSX.Element {
  return (
    <svg width="28" height="28" viewBox="0 0 32 32" aria-hidden="true">
      <rect width="32" height="32" rx="8" fill="#1f68dd" />
      <path d="M6 9h3c5 0 4 7 9 7M6 23h3c5 0 4-7 9-7M6 16h14" fill="none" stroke="#fff" stroke-width="2.6" stroke-linecap="round" />
      <circle cx="23.5" cy="16" r="3.8" fill="#ff9d45" />
    </svg>
  );
}
