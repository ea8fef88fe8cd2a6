import { DASHBOARD_LINK } from '../../../../admin/questions/dashboard.js';
import { type Answerer, answerer } from './answerer.js';

export const DASHBOARD_ANSWERS: readonly Answerer[] = [answerer(DASHBOARD_LINK, async (node) => node.dashboardLink())];
