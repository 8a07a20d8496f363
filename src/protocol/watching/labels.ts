export const defaultLabel = 'peer';

/** A label such as `peer:plan` starts work like the watch's own label, but with a plan. */
export const planLabelOf = (watchLabel: string): string => `${watchLabel}:plan`;

/** A label such as `peer:merge` approves the merge of what a bot pushes to its own pull request. */
export const mergeLabelOf = (watchLabel: string): string => `${watchLabel}:merge`;

export const hasLabel = (labels: readonly string[], name: string): boolean =>
  labels.some((label) => label.toLowerCase() === name.toLowerCase());

export const hasPlanLabel = (labels: readonly string[], watchLabel: string): boolean =>
  hasLabel(labels, planLabelOf(watchLabel));
