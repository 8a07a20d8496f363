import { every } from '../../base/supervisor.ts';
import { confirmSkew, harmlessSkewMs, isTooSkewed } from '../../forge/clock.ts';
import { nullIfFailed } from '../../forge/errors.ts';
import type { ForgeServer } from '../../forge/server.ts';
import { type ForgeClockProblem, formatProblem } from '../../peer/problems.ts';
import type { Cause } from '../../protocol/causes.ts';
import type { Notice } from '../notify/notice.ts';

const checkIntervalMs = 10_000;
/** How often to ask the forge while the clocks differ, or while it does not answer. */
const measureIntervalMs = 30_000;

/** Returns why this PC takes no tasks for the forge, if its clock is the reason. Sends no request. */
export function findClockCause({ clock, id }: ForgeServer): Cause | null {
  const aheadMs = Math.round(clock?.aheadMs ?? 0);
  return isTooSkewed(aheadMs) ? { code: 'clock-skew', aheadMs, ...(id !== undefined && { server: id }) } : null;
}

/** Sends no request. Without `mayStandBack`, any difference is only a warning. */
export function listClockProblems({ clock, name }: ForgeServer, mayStandBack = true): readonly ForgeClockProblem[] {
  const aheadMs = clock?.aheadMs ?? 0;
  if (Math.abs(aheadMs) <= harmlessSkewMs) return [];
  const type = mayStandBack && isTooSkewed(aheadMs) ? 'forge-clock-off' : 'forge-clock-differs';
  return [{ type, forge: name, aheadMs, now: Date.now() }];
}

/** Changes when somebody sets the clock, and when the PC sleeps. */
const readClockBase = (): number => Date.now() - performance.now();

/**
 * Keeps the difference of the clocks up to date, also on a PC that sends the forge no other requests. While the clocks
 * agree, it asks only after this PC's clock has jumped. Returns a function that stops it.
 */
export function watchForgeClock(server: ForgeServer, notify: (notice: Notice) => Promise<void>): () => void {
  // The start of the peer sends the first request.
  let clockBase = readClockBase();
  let askedAtMs = Number.NEGATIVE_INFINITY;
  let isUnanswered = false;
  let isTold = false;
  return every("comparing the clock with the forge's", checkIntervalMs, async () => {
    if (server.loginProblem()?.code === 'no-token') return;
    const hasJumped = Math.abs(readClockBase() - clockBase) > harmlessSkewMs;
    const isOpen = isUnanswered || listClockProblems(server).length > 0;
    if (hasJumped || (isOpen && performance.now() - askedAtMs >= measureIntervalMs)) {
      [clockBase, askedAtMs] = [readClockBase(), performance.now()];
      isUnanswered = (await nullIfFailed(server.fetchLoginName())) === null;
    }
    await confirmSkew(server);
    const problem = listClockProblems(server).find(({ type }) => type === 'forge-clock-off');
    const isNews = problem !== undefined && !isTold;
    isTold = problem !== undefined;
    if (isNews) await notify(toNotice(problem));
  });
}

const toNotice = (problem: ForgeClockProblem): Notice => ({
  event: 'waiting',
  title: 'A clock is wrong',
  text: formatProblem(problem),
  url: null,
  page: null,
  task: '',
  key: '',
  repository: '',
});
