import type { Edit, Mutant } from '../mutant.ts';

const usagePolicy = (find: string, replace: string): Edit => ({
  file: 'src/peer/core/worker/usage/usage-policy.ts',
  find,
  replace,
});
const spending = (find: string, replace: string): Edit => ({
  file: 'src/peer/core/worker/usage/spending.ts',
  find,
  replace,
});

/** Mistakes about budgets and spending. */
export const moneyMutants: readonly Mutant[] = [
  {
    id: 'bids-without-funds',
    mistake: 'Quota: a peer without quota or daily budget keeps taking work',
    breaks: ['I11'],
    edits: [
      usagePolicy('      ...agentLimits.limitsOnNewWork,\n', ''),
      usagePolicy('      ...toScoped(budget, billedScopes),\n', ''),
    ],
  },
  {
    id: 'recheck-needs-funds',
    mistake: 'Rechecks: a peer without quota or budget declines a recheck, which needs neither',
    breaks: ['I24'],
    profile: 'rechecks',
    edits: [
      {
        file: 'src/peer/core/worker/availability.ts',
        find: 'isRecheck(body) || (',
        replace: '(',
      },
    ],
  },
  {
    id: 'recheck-gets-funds',
    mistake: "Rechecks: a recheck gets an agent and the day's budget, like any other attempt",
    breaks: ['I24'],
    profile: 'rechecks',
    edits: [usagePolicy('    if (isRecheck(task.body)) return { spendableUsd: null };\n', '')],
  },
  {
    id: 'first-agent-only',
    mistake: 'Quota: the first agent of a PC keeps taking work after its limit, while another one is free',
    breaks: ['I11'],
    edits: [usagePolicy('(one) => one.agent.name === agent', '() => agent !== null')],
  },
  {
    id: 'others-not-handed-over',
    mistake: 'Quota: only the attempt that reached the limit ends, and the others on that peer keep spending',
    breaks: ['I11'],
    edits: [
      {
        file: 'src/peer/core/core.ts',
        find: '    worker.handOverRunsAtLimit(step);\n',
        replace: '',
      },
    ],
  },
  {
    id: 'spend-counted-twice',
    mistake: 'Spend: each report adds its total, not the increase since the last report',
    breaks: ['I12'],
    edits: [spending('this.add(totalUsd - previousUsd, step);', 'this.add(totalUsd, step);')],
  },
  {
    id: 'spend-not-durable',
    mistake: 'Spend: spending is written with the next fsync, instead of at once',
    breaks: ['I12'],
    edits: [spending("step.persist({ kind: 'spend', ...spend });", "step.persistLazily({ kind: 'spend', ...spend });")],
  },
  {
    id: 'task-budget-ignored',
    mistake: 'Budget: a task whose budget is spent gets another attempt',
    breaks: ['I12'],
    edits: [
      {
        file: 'src/peer/core/leader/leadership.ts',
        find: '    if (this.#tryFailOverBudget(state, step)) return;\n',
        replace: '',
      },
      {
        file: 'src/peer/core/leader/supervision.ts',
        find: 'isTerminal(endedState) || outOfBudgetReason(endedState, seat.task.body) !== null',
        replace: 'isTerminal(endedState)',
      },
    ],
  },
];
