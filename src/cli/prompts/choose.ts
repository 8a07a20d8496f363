/** The question under each item of `peer inbox` and `peer merge`. One table has all keys, so a letter has one meaning. */
import { sanitizeLine } from '../../base/console-text.ts';
import { openInBrowser } from '../browser.ts';
import type { Context } from '../context.ts';

export const choices = {
  answer: { key: 'a', label: '[a]nswer', help: 'answer the question, so that the agent continues' },
  approve: { key: 'y', label: '[y] approve', help: 'approve the plan, so that the work starts' },
  merge: { key: 'm', label: '[m]erge', help: 'approve the merge, and accept the warnings above' },
  change: { key: 'c', label: 'ask for a [c]hange', help: 'tell the agent what to change' },
  retry: { key: 'r', label: '[r]etry', help: 'try again, from any saved work' },
  hint: { key: 'h', label: 'retry with a [h]int', help: 'try again, and tell the agent what to do differently' },
  dismiss: { key: 'x', label: '[x] dismiss', help: 'give up on the task' },
  diff: { key: 'd', label: '[d]iff', help: 'show all that the agent has changed' },
  skip: { key: 's', label: '[s]kip', help: 'leave this item for later' },
  open: {
    key: 'o',
    label: '[o]pen',
    help: 'open the pull request or the issue in the browser, where you can also close it',
  },
  help: { key: '?', label: '[?] help', help: 'explain the keys' },
  quit: { key: 'q', label: '[q]uit', help: 'leave this item and all others for later' },
} as const;
export type Choice = keyof typeof choices;

/** The ways to leave an item as it is. */
export type Leave = 'skipped' | 'quit' | 'interrupted';

interface ChoiceOptions {
  readonly url: string | null;
  /** Set if the user has seen only the newest part of the diff. */
  readonly isDiffPartial?: boolean;
}

/** Asks until the user chooses one of the `actions`, wants the diff, or leaves the item. */
export async function choose<Action extends Choice>(
  context: Context,
  actions: readonly Action[],
  { url, isDiffPartial = false }: ChoiceOptions,
): Promise<Action | 'diff' | Leave> {
  const common = ['diff', 'skip', ...(url === null ? [] : (['open'] as const)), 'help', 'quit'] as const;
  const offered = [...actions, ...common];
  const labelOf = (name: Choice): string => (name === 'diff' && isDiffPartial ? 'whole [d]iff' : choices[name].label);
  const [first, second] = [`${actions.map(labelOf).join(', ')},`, `${common.map(labelOf).join(', ')}? `];
  const fitsOneLine = first.length + second.length < (context.columns ?? Number.POSITIVE_INFINITY) - 1;
  const question = `${first.charAt(0).toUpperCase()}${first.slice(1)}${fitsOneLine ? ' ' : '\n'}${second}`;
  const keys = offered.map((name) => choices[name].key);
  for (;;) {
    const key = await context.askKey?.(question, keys);
    const action = actions.find((name) => choices[name].key === key);
    if (action !== undefined) return action;
    switch (key) {
      case choices.diff.key:
        return 'diff';
      case choices.skip.key:
        return 'skipped';
      case choices.quit.key:
        return 'quit';
      case choices.open.key:
        if (url !== null) await openUrl(context, url);
        break;
      case choices.help.key:
        context.err(offered.map((name) => `  ${choices[name].key}  ${choices[name].help}`).join('\n'));
        break;
      default:
        return 'interrupted';
    }
  }
}

async function openUrl({ env, err }: Context, url: string): Promise<void> {
  err(sanitizeLine(url));
  if (!(await openInBrowser(url, env))) err('No browser was found on this PC.');
}
