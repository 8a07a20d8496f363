/** Measures what the mesh assumes about the lists that it polls, with the same requests that the poller sends. */
import { setTimeout as sleep } from 'node:timers/promises';
import { GitHubApi } from '../../../src/forge/github/api/api.ts';
import { RepositoryClient } from '../../../src/forge/github/client.ts';
import { pullListQuery } from '../../../src/forge/github/fingerprints.ts';
import { gitHubSettings } from '../../../src/forge/github/settings.ts';
import { createTracker } from '../../../src/forge/github/tracker.ts';
import type { Fetch } from '../../../src/forge/http/http.ts';
import { openForge } from '../../../src/forge/open.ts';
import type { Context } from '../context.ts';
import { type Step, StepFailure, StepSkip } from '../step-runner.ts';
import { formatSeconds, Pending, waitFor } from '../wait.ts';

const lagSamples = 3;

export const measureFeedLag: Step<Context> = {
  name: 'feed lag',
  goal: "the repository's feeds list a new label and a new comment",
  async run(context) {
    const { env, signal, forge, runId } = context;
    // A polling client sends ETags, so a stale 304 counts as lag.
    const feeds = openForge(env, { signal, isPolling: true }).repository(forge.name).tracker;
    const { readAt: since } = await forge.host.fetchInfo();
    const { number } = await forge.tracker.createIssue('Measure the feeds', `The live test ${runId} writes here.`);
    await Promise.all([feeds.listEventsSince(since), feeds.listCommentsSince(since)]);
    const measure = async (what: string, isListed: () => Promise<boolean>): Promise<string> => {
      const writtenAt = performance.now();
      await waitFor(
        context,
        `the feed lists the ${what}`,
        async () => (await isListed()) || new Pending('it does not'),
      );
      return formatSeconds(performance.now() - writtenAt);
    };
    const [labelLags, commentLags]: [string[], string[]] = [[], []];
    for (let sample = 1; sample <= lagSamples; sample += 1) {
      const label = `sample-${sample}`;
      await forge.tracker.addLabels(number, [label]);
      const hasLabel = async () =>
        (await feeds.listEventsSince(since)).some(
          (event) => event.issue === number && event.type === 'labeled' && event.label === label,
        );
      labelLags.push(await measure(`label ${label} on #${number}`, hasLabel));
      const id = await forge.tracker.postComment(number, `Sample ${sample}`);
      const hasComment = async () => (await feeds.listCommentsSince(since)).some((comment) => comment.id === id);
      commentLags.push(await measure(`comment ${id} on #${number}`, hasComment));
    }
    await forge.tracker.closeIssue(number, 'completed');
    return { seen: `labels were listed within ${labelLags.join(', ')}; comments within ${commentLags.join(', ')}` };
  },
};

const repeats = 5;

export const measureNotModified: Step<Context> = {
  name: '304',
  goal: 'each polled list answers 304 while nothing changes',
  async run({ env, signal, forge, isGitHub }) {
    if (!isGitHub) throw new StepSkip('Gitea sends no ETags', 'none is needed, because the mesh expects none there');
    const settings = gitHubSettings(env);
    const responses: Response[] = [];
    const fetch: Fetch = async (url, init) => {
      const response = await settings.fetch(url, init);
      responses.push(response);
      return response;
    };
    const client = new RepositoryClient(new GitHubApi({ ...settings, fetch }, { signal, isPolling: true }), forge.name);
    const tracker = createTracker(client);
    const { readAt: since } = await forge.host.fetchInfo();
    const lists = {
      events: () => tracker.listEventsSince(since),
      comments: () => tracker.listCommentsSince(since),
      'pull requests': () => client.read('/pulls', { query: pullListQuery }),
    };
    const counts: (readonly [list: string, count: number])[] = [];
    for (const [name, read] of Object.entries(lists)) {
      await read();
      const firstRepeat = responses.length;
      for (let repeat = 0; repeat < repeats; repeat += 1) {
        await sleep(200, undefined, { signal });
        await read();
      }
      counts.push([name, responses.slice(firstRepeat).filter(isNotModified).length]);
    }
    const ofLists = counts.map(([name, count]) => `${name} ${count} of ${repeats}`).join(', ');
    const seen = `answers with 304: ${ofLists}; ${describeCost(responses)}`;
    if (counts.some(([, count]) => count === 0)) throw new StepFailure(this.goal, seen);
    return { seen };
  },
};

const isNotModified = ({ status }: Response): boolean => status === 304;

/** Other programs of the same account may use the rate limit at the same time, so this cannot fail the step. */
function describeCost(responses: readonly Response[]): string {
  const remaining = responses.map(({ headers }) => Number(headers.get('x-ratelimit-remaining') ?? Number.NaN));
  if (remaining.some(Number.isNaN)) return 'the server reports no rate limit';
  const charged = responses.filter(
    (response, index) => isNotModified(response) && (remaining[index] ?? 0) < (remaining[index - 1] ?? 0),
  );
  return `the rate limit went down at ${charged.length} of them`;
}
