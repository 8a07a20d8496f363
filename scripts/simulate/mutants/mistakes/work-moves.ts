import type { Edit, Mutant } from '../mutant.ts';

const editOf =
  (file: string) =>
  (find: string, replace: string): Edit => ({ file, find, replace });
const worker = editOf('src/peer/core/worker/worker.ts');
const rules = editOf('src/election/placement/work-moves.ts');
const verdicts = editOf('src/project/judge/retest.ts');

/** Mistakes in moving work to a PC that can test it. */
export const workMoveMutants: readonly Mutant[] = [
  {
    id: 'verified-work-stays',
    mistake: 'W1: work stays on a PC that could not judge a check, if the other checks verify it',
    breaks: ['I27'],
    profile: 'calm',
    edits: [verdicts('published === null ? [] :', "published === null || published.type === 'passed' ? [] :")],
  },
  {
    id: 'mover-takes-back',
    mistake: 'W1: a PC bids for the work that it has just moved, and publishes it untested',
    breaks: ['I27'],
    profile: 'calm',
    edits: [
      editOf('src/peer/core/worker/work-mover.ts')(
        'if (isTarget(work, this.#self)) return this.#yieldToFitPc(entry, work, now);',
        'return null;',
      ),
    ],
  },
  {
    id: 'blamed-work-moves',
    mistake: 'W2: work moves although a check blames the change',
    breaks: ['I28'],
    edits: [verdicts('blamesChange(verdict) || verdict.removedTests', 'verdict.removedTests')],
  },
  {
    id: 'weaker-pass-replaces',
    mistake: 'W2: any pass replaces the saved verdict, even one with fewer tests',
    breaks: ['I28'],
    edits: [verdicts(' && covers(own, coverageOf(saved))', '')],
  },
  {
    id: 'other-commands-clear',
    mistake: 'W5: the pass of a PC with its own test command replaces a verdict whose unjudged check it never ran',
    breaks: ['I28'],
    edits: [verdicts('  if (!includesCommands(testCommands, earlier.commands)) return false;\n', '')],
  },
  {
    id: 'sandbox-escaped',
    mistake: 'W2: work moves from a PC with a sandbox to a PC without one',
    breaks: ['I28'],
    edits: [rules('    !escapesSandbox &&\n', '')],
  },
  {
    id: 'moves-unbounded',
    mistake: 'W3: work that fails everywhere visits every PC',
    breaks: ['I29'],
    edits: [rules('    moves.length <= maxMoveTargets &&\n', '')],
  },
  {
    id: 'moved-before-saved',
    mistake: 'W3: work moves although no majority has its finished checkpoint',
    breaks: ['I29'],
    edits: [worker('replicator.isUpToDate && checkpoint?.finished === true', 'true')],
  },
  {
    id: 'author-not-asked',
    mistake: 'W6: a draft that waits for an author gets no recheck when that PC is back',
    breaks: ['I44'],
    profile: 'nights',
    edits: [
      editOf('src/view/concerns/answers.ts')('testers.filter(({ isAvailable }) => isAvailable)', 'testers.slice(0, 0)'),
    ],
  },
  {
    id: 'author-not-reserved',
    mistake: 'W6: any PC takes the recheck that is meant for the author',
    breaks: ['I44'],
    profile: 'nights',
    edits: [editOf('src/election/placement/authors.ts')('authorRunOf(draft)?.peer', 'undefined')],
  },
  {
    id: 'authors-pass-discarded',
    mistake: 'W6: the pass of the awaited author does not count, because that PC runs none of the other checks',
    breaks: ['I28'],
    profile: 'nights',
    edits: [verdicts(' || isByAwaitedAuthor(own, coverageOf(saved))', '')],
  },
];
