import { z } from 'zod';
import type { Question } from './question.js';

export interface DashboardLink {
  /** Signs in once. */
  readonly url: string;
  readonly endsAtMs: number;
}

/** Not over HTTP: who can ask there has signed in. */
export const DASHBOARD_LINK: Question<object, DashboardLink> = {
  name: 'dashboard-link',
  summary: 'Creates a single-use link that signs in to the dashboard as admin',
  asks: z.strictObject({}),
  answers: z.looseObject({ url: z.string(), endsAtMs: z.number() }),
  http: null,
};
