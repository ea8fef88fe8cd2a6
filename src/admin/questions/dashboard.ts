import * as z from 'zod';
import { type AnswerOf, defineQuestion, openObject } from './question.js';

/** Not over HTTP: who can ask there has signed in. */
export const DASHBOARD_LINK = defineQuestion({
  name: 'dashboard-link',
  summary: 'Creates a single-use link that signs in to the dashboard as admin',
  asks: z.strictObject({}),
  answers: openObject({ url: z.string().describe('Link that can be used once to sign in'), endsAtMs: z.number() }),
  http: null,
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
export type DashboardLink = AnswerOf<typeof DASHBOARD_LINK>;
