import type { Account } from '../../../src/forge/tracker.ts';
import { forgeContract } from '../../forge/contract/forge.ts';
import { Random } from '../../sim/random.ts';
import { anna, MemoryForge, mallory, meshAccount, repository } from './forge.ts';
import { openMemoryForge } from './forge-client.ts';
import { plainSettings } from './settings.ts';

const accounts: Readonly<Record<'writer' | 'stranger', Account>> = { writer: anna, stranger: mallory };
const ignore = (): void => {};

function known<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('the forge has no such thing');
  return value;
}

// The simulated weeks judge the product by this forge, so it must behave like the real ones. Its commits have no files,
// and their checks come from its own CI.
forgeContract(
  async () => {
    const forge = new MemoryForge({ ...plainSettings, demand: 'nothing' }, new Random(1), ignore, ignore);
    forge.protectionPatterns = [];
    const pullOf = (number: number) => known(forge.pulls.get(number));
    const issueOf = (number: number) => known(forge.issues.get(number));
    const post = () => ({ id: forge.nextId(), by: anna.login, at: forge.now() });
    return {
      forge: openMemoryForge(forge, (_, request) => request()).repository(repository),
      logins: { mesh: meshAccount.login, writer: anna.login, stranger: mallory.login },
      openIssue: async (title, body, by) => forge.openIssue(accounts[by], title, body),
      editIssue: async (issue, body, by) => forge.editIssue(issueOf(issue), accounts[by], body),
      label: async (issue, label) => forge.setLabel(issue, label, true, anna),
      unlabel: async (issue, label) => forge.setLabel(issue, label, false, anna),
      close: async (issue) => forge.closeIssue(issueOf(issue), anna),
      block: async (issue, blocker) => void issueOf(issue).blockedBy.push(blocker),
      comment: async (issue, body, by) => forge.comment(issue, accounts[by], body),
      reactions: async () => [...forge.reactions].map((line) => line.slice(line.lastIndexOf(' ') + 1)),
      async commit(branch) {
        if (branch === 'main') forge.moveMain({});
        else forge.branches.set(branch, Object.assign(forge.commit(null, 'passed'), { buildsOn: forge.main.id }));
        return forge.tipOf(branch).id;
      },
      review: async (pull, verdict, body) => void pullOf(pull).reviews.push({ ...post(), verdict, body }),
      async commentOnLine(pull, body) {
        const { id, by, at } = post();
        const place = { path: 'docs/a.txt', position: 'line 1', hunk: '' };
        pullOf(pull).lineComments.push({ id, thread: id, by, body, at, editedAt: at, ...place });
      },
      async setStatus(commit, _, state) {
        known(forge.commits.get(commit)).ci = ({ pending: 'running', success: 'passed', failure: 'failed' } as const)[
          state
        ];
      },
      requireCheck: async () => void Object.assign(forge, { demand: 'checks' }),
      protect: async (pattern) => void forge.protectionPatterns.push(pattern),
      enableAutoMerge: async (pull) => void Object.assign(pullOf(pull), { autoMergeBy: meshAccount.login }),
      merge: async (pull) => forge.end(pullOf(pull), anna),
      async [Symbol.asyncDispose]() {},
    };
  },
  { lacksFiles: true, lacksStatuses: true },
);
