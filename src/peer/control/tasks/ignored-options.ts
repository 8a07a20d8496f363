/** A task keeps the options of its first submission. This file finds those that a repeated submission would change. */

import { isDeepStrictEqual } from 'node:util';
import type { OptionText } from '../../../base/text/option-text.ts';
import type { Draft } from '../../../protocol/task/draft.ts';
import { joinWords } from '../../../view/text/cause-text.ts';

/** Each option by its name in the API, with the part of a draft that it sets. */
const optionReaders = {
  requires: ({ requires }) => requires.explicit && requires.specialties.toSorted(),
  base: ({ base }) => base,
  path: ({ path }) => path,
  verify: ({ verify }) => verify,
  with: (draft) => draft.with?.toSorted(),
  plan: ({ source }) => 'plan' in source,
  allowWorkflows: ({ allowWorkflows }) => allowWorkflows === true,
  allComments: ({ prompt }) => prompt,
  labels: ({ labels }) => labels?.toSorted(),
  model: ({ model }) => model,
  budgetUsd: ({ limits }) => limits.budgetUsd,
  timeoutMs: ({ limits }) => limits.wallMs,
} satisfies Record<string, (draft: Draft) => unknown>;

/** A draft also has defaults, so the caller must drop the options that the user has not given. */
export const listDifferingOptions = (submitted: Draft, existing: Draft): string[] =>
  Object.entries(optionReaders).flatMap(([name, read]) =>
    isDeepStrictEqual(read(submitted), read(existing)) ? [] : name,
  );

export const describeIgnoredOptions =
  (options: readonly string[]): OptionText =>
  (formatOption) => {
    const subject = `${joinWords(options.map(formatOption), 'and')} ${options.length === 1 ? 'is' : 'are'}`;
    return `${subject} ignored, because the task exists already. To change that, cancel the task and submit it with ${formatOption('again')}.`;
  };
