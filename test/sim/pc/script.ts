import type { AgentReport, Job, PublishStep, StopReason } from '../../../src/protocol/agent.ts';
import type { Draft } from '../../../src/protocol/task/draft.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { promptKey } from '../../../src/protocol/values/task-key.ts';

type Timed = readonly [afterMs: number, report: AgentReport];

/** An agent's reports for a job, each with the delay after the previous one. Empty = it works forever. */
export type AgentScript = (job: Job, peer: string) => readonly Timed[];
/** The result of a grant. Null = there is never a report. */
export type PublishScript = (job: Job, step: PublishStep, peer: string) => Timed | null;

/** An agent's reports after a stop. `stopped` comes last. */
export type StopScript = (job: Job, reason: StopReason, peer: string) => readonly Timed[];

export const someCommit = 'c'.repeat(40) as CommitId;
export const readyToPush: AgentReport = { type: 'ready', step: 'push', commit: someCommit, expectedTip: null };

/** Works for a second, asks to push, and is done after the grant. */
export const quickAgent: AgentScript = () => [
  [500, { type: 'progress', text: 'half way', costUsd: null }],
  [500, readyToPush],
];
export const endlessAgent: AgentScript = () => [];

export const publishesAtOnce: PublishScript = () => [
  5,
  { type: 'done', result: { branch: 'peer/x', commit: someCommit, pullRequest: null }, costUsd: null },
];
export const neverPublishes: PublishScript = () => null;
export const stopsAtOnce: StopScript = () => [[5, { type: 'stopped' }]];

/** Creates a draft with default values. */
export const draftOf = (fields: Partial<Draft> = {}): Draft => ({
  key: promptKey('1'),
  title: 'Fix the greeting',
  prompt: 'It says helo.',
  source: { type: 'prompt' },
  repository: { type: 'git', url: 'https://example.test/repo.git' },
  base: null,
  path: null,
  verify: null,
  requires: { specialties: [], explicit: false, reason: 'nothing is required' },
  priority: 'normal',
  limits: { wallMs: 3_600_000, idleMs: 600_000, budgetUsd: null },
  ...fields,
});
