export const DIFFERENCES: readonly RegExp[] = [];
