import { isLaterLayout, type LaneLayout, shapeOfPlan } from '../../../journal/placement.js';
import type { ClusterPlan } from '../formation/ports.js';

/** A thread can hear of a split from its peers before the catalogue tells it. Until then, each new lane stays with the lane that it came from. */
export function withLayout(plan: ClusterPlan, layout: LaneLayout): ClusterPlan {
  if (!isLaterLayout(layout, shapeOfPlan(plan))) return plan;
  const { lanes } = plan;
  return { ...plan, split: layout.split, lanes: Array.from({ length: layout.groupLanes }, (_, lane) => lanes[lane % lanes.length]) };
}
