import type { Case } from './model-executor.ts';

type Reasons = Readonly<Partial<Record<Case | 'all', string>>>;

/** What each executor cannot do, by the titles of the contract's cases. `all` covers every case about a model. */
export const cannot = {
  'claude-code': {},
  codex: {
    'holds back only a model that its plan does not include, and fails a task that chose it':
      'ChatGPT has no such answer',
    'reports a tool that is not allowed, and does not run it': 'Codex always has its shell, and can do all with it',
    'passes on what people say between two turns': 'Codex reads nothing while it works, and hears it in its next run',
    'passes on what people say during the last turn':
      'Codex reads nothing while it works, and hears it in its next run',
  },
  anthropic: {
    'holds back only a model that its plan does not include, and fails a task that chose it': 'it has no plan',
    'fails for good after a refusal by policy': 'it removes the refusal from its history, and starts over once',
  },
  acp: { all: 'it runs any program, which calls its model by itself' },
  command: { all: 'it runs any program, which calls its model by itself' },
} satisfies Readonly<Record<string, Reasons>>;
