/**
 * The pull request of `open-pull.ts` on `MemoryForge`, for rules that are the same on every forge. No branch has rules,
 * commits have no text, and the check `test` passes on each of them.
 */
import { expect } from 'vitest';
import type { PullCheck } from '../../../src/forge/reviews.ts';
import { formatSection } from '../../../src/forge/text/description.ts';
import type { Account } from '../../../src/forge/tracker.ts';
import { baseDigits } from '../../../src/protocol/checks.ts';
import { Random } from '../../sim/random.ts';
import { anna, type Commit, MemoryForge, meshAccount, repository, updater } from '../../watch/week/forge.ts';
import { openMemoryForge } from '../../watch/week/forge-client.ts';
import { envOf, useMemoryForIo } from '../../watch/week/seams.ts';
import { plainSettings } from '../../watch/week/settings.ts';
import { branch, startPolling, updateBranch } from './open-pull.ts';
import { type AutoMerge, pollingPc, startClock } from './polling-pc.ts';

/** Of the people, only Anna may write. */
const accounts = {
  anna,
  eve: { login: 'eve', id: 20, isBot: false },
  'mesh-bot': meshAccount,
  'renovate[bot]': updater,
  'codecov[bot]': { login: 'codecov[bot]', id: 21, isBot: true },
} satisfies Record<string, Account>;

type Login = keyof typeof accounts;

const ignore = (): void => {};

/** Issue 7 has a verified pull request. */
export const startInMemory = (autoMerge: AutoMerge = false) => start(autoMerge, null);

/** A bot has opened a pull request, which the mesh has never seen. */
export const startOthersInMemory = (autoMerge: AutoMerge = false) => start(autoMerge, updater);

async function start(autoMerge: AutoMerge, author: Account | null) {
  const clock = await startClock();
  const forge = new MemoryForge({ ...plainSettings, demand: 'nothing' }, new Random(1), ignore, ignore);
  forge.exactNow = clock.now;
  const io = useMemoryForIo(forge);
  const pc = pollingPc(envOf(openMemoryForge(forge, (_, request) => request())), repository, clock, autoMerge);
  while (!forge.issues.has(7)) forge.openIssue(anna, 'Fix it');

  const own = author === null ? branch : updateBranch;
  const commitOn = (parent: Commit | null): Commit => {
    const commit = Object.assign(forge.commit(parent, 'passed'), { ci: 'passed' as const });
    forge.branches.set(own, commit);
    return commit;
  };
  const first = Object.assign(commitOn(null), { buildsOn: forge.main.id });
  const texts =
    author === null
      ? { title: 'Work', body: formatSection({ commit: first.id, verdict: 'passed', text: 'Verified.' }) }
      : { title: 'Update left-pad', body: 'My text.' };
  const stored = forge.openPull({ ...texts, branch: own, base: 'main', isDraft: false }, first, author);
  const { number } = stored;
  const tip = (): string => forge.tipOf(stored.base).id.slice(0, baseDigits);
  if (author === null) pc.endIssue(7, number, { branch: own, commit: first.id, verified: true, base: tip() });

  const commentOf = (id: number) => forge.comments.get(id) ?? expect.unreachable();
  return {
    ...pc,
    ...(await startPolling(pc, { number, branch: own, head: () => stored.head.id, pull: () => stored, tip })),
    forge,
    /** Unlike `MemoryForge.push`, it starts no CI with random results. */
    push(to: string): void {
      if (to === 'main') return forge.moveMain({});
      stored.head = commitOn(stored.head);
      stored.pushes.push({ commit: stored.head.id, at: forge.now() });
    },
    /** Sets the state of a check that no rule requires. */
    lint(state: PullCheck['state']): void {
      stored.head.lint = { state, heardAt: forge.now() };
    },
    review(verdict: 'approved' | 'commented', body = ''): void {
      stored.reviews.push({ id: forge.nextId(), by: 'anna', at: forge.now(), verdict, body, commit: stored.head.id });
    },
    /** Comments a second later, and returns the id. */
    async say(body: string, by: Login = 'anna', place = number) {
      await clock.pass(1_000);
      return forge.comment(place, accounts[by], body);
    },
    editComment: (id: number, body: string) => forge.editComment(commentOf(id), anna, body),
    removeComment: (id: number) => forge.deleteComment(commentOf(id), anna),
    label: (label: string, isOn = true) => forge.setLabel(number, label, isOn, anna),
    letWrite: (login: Login) => void forge.writers.add(accounts[login]),
    notices: () => forge.commentsOn(number).flatMap(({ by, body }) => (by === meshAccount ? body : [])),
    [Symbol.asyncDispose]: async () => io[Symbol.dispose](),
  };
}
