import type { Edit, Mutant } from '../mutant.ts';

const inWorker = (file: string, find: string, replace: string): Edit => ({
  file: `src/peer/core/worker/${file}`,
  find,
  replace,
});

const mistakes: readonly Mutant[] = [
  {
    id: 'outage-costs-attempts',
    mistake: 'Outages: a 500 fails a task if another task has finished a turn since the last one',
    breaks: ['I40'],
    edits: [inWorker('usage/outages.ts', '? maxOwnServerErrors :', '? 2 :')],
  },
  {
    id: 'long-outage-fails-tasks',
    mistake: 'Outages: the twentieth 500 fails a task, although the API has worked for no other task',
    breaks: ['I40'],
    edits: [inWorker('usage/outages.ts', ': maxServerErrorsInRow)', ': maxOwnServerErrors)')],
  },
  {
    id: 'bad-task-never-ends',
    mistake: 'Outages: a task that provokes errors is tried for ever once it is the last one',
    breaks: ['I5'],
    edits: [inWorker('usage/outages.ts', ': maxServerErrorsInRow)', ': Infinity)')],
  },
  {
    id: 'family-limit-stops-all',
    mistake: 'Limits: the limit of one model family holds back all models of the agent',
    breaks: ['I41'],
    edits: [inWorker('usage/agent-limits.ts', "(cause.code === 'model-limit' ? cause.family : null)", 'null')],
  },
  {
    id: 'met-family-forgotten',
    mistake: 'Limits: a task whose specialist has met a family’s limit is started again at once',
    breaks: ['I11'],
    edits: [inWorker('usage/agent-limits.ts', 'this.recordMet(task, scopeOf(why));', '')],
  },
  {
    id: 'substitute-while-busy',
    mistake: 'Models: a PC runs another model, although a PC with the task’s model is merely busy or limited',
    breaks: ['I42'],
    edits: [inWorker('model-waits.ts', 'return !isAwaited;', 'return true;')],
  },
  {
    id: 'decline-not-corrected',
    mistake: 'Models: a PC that is paused keeps its decline `busy`, so the task seems to wait for it',
    breaks: ['I42'],
    edits: [inWorker('bidder.ts', '    this.#correctDeclines(step);\n', '')],
  },
  {
    id: 'paused-pc-awaited',
    mistake: 'Models: neither a correction nor its advert shows that a busy PC is paused, so the others wait for it',
    breaks: ['I5'],
    edits: [
      inWorker('bidder.ts', '    this.#correctDeclines(step);\n', ''),
      inWorker('model-waits.ts', 'unavailable === null || isTemporary(unavailable.why)', 'true'),
    ],
  },
];

/** Mistakes about outages, the limits of model families, and a task's model. */
export const modelMutants: readonly Mutant[] = mistakes.map((mutant) => ({ ...mutant, profile: 'vendor' }));
