import { vi } from 'vitest';
import { formatPullRequest } from '../../../src/agents/publish/pull-request-text.ts';
import { listSpecialistNames } from '../../../src/agents/specialists/catalogue.ts';
import { noSpecialists } from '../../../src/agents/specialists/specialist.ts';
import { toReportedTask } from '../../../src/daemon/progress-reporter.ts';
import { createReplyService } from '../../../src/daemon/requests/replies.ts';
import { connectMesh } from '../../../src/daemon/watching/connect-mesh.ts';
import { openForge } from '../../../src/forge/open.ts';
import { tasksJson } from '../../../src/peer/control/json.ts';
import type { RetryRequest } from '../../../src/peer/control/schemas/peer.ts';
import { retryRequestSchema } from '../../../src/peer/control/schemas/peer.ts';
import type { PeerService } from '../../../src/peer/service.ts';
import { SleepDetector } from '../../../src/peer/sleep-detector.ts';
import { createVerdict } from '../../../src/project/judge/verdict.ts';
import type { AgentReport, Job } from '../../../src/protocol/agent.ts';
import { planQuestion } from '../../../src/protocol/stored/ends.ts';
import { resultBranchOf } from '../../../src/protocol/task/branch-names.ts';
import type { TaskId } from '../../../src/protocol/values/ids.ts';
import { type CommitId, type RunId, wallMs } from '../../../src/protocol/values/ids.ts';
import { parseIssueKey } from '../../../src/protocol/values/task-key.ts';
import type { Watch } from '../../../src/protocol/watching/watch.ts';
import { piecesOfWork, type Work } from '../../../src/view/work.ts';
import { RepositoryWatcher } from '../../../src/watch/intake/poll/repository-watcher.ts';
import type { Mesh } from '../../../src/watch/mesh/mesh.ts';
import { ProgressComments } from '../../../src/watch/report/progress-comments.ts';
import { CliWorld } from '../../cli/world.ts';
import { name, Setup } from '../../forge/github/setup.ts';
import { pollingForge } from '../../forge/polling.ts';
import type { FakeRepository } from '../../support/fake-github/given.ts';
import { git } from '../../support/git/repository.ts';
import { LocalMesh } from '../../support/local-mesh.ts';
import { waitFor } from '../../support/wait.ts';

export const plan = `The report needs two calculations and a page. \`sum(prices)\` returns cents.

## Part 1: Add the sum
Specialty: backend

Write \`sum.js\`.

## Part 2: Add the page
Specialty: frontend

Write \`page.js\`.

## Part 3: Add the mean
After: 1

Write \`mean.js\`, which uses the sum.`;

interface Run {
  readonly job: Job;
  readonly report: (report: AgentReport) => void;
}

/**
 * Issue 1 on a fake GitHub, and a real peer whose agents do what a test tells them. `anna` may write. Each step of a
 * test takes some seconds of the calendar, and no real time.
 */
export class PartsWorld implements AsyncDisposable {
  /** Every attempt that has started. */
  readonly jobs: Job[] = [];
  readonly #runs = new Map<RunId, Run>();
  readonly #onGrant = new Map<RunId, () => void>();
  readonly #world = new CliWorld();
  readonly #setup: Setup;
  #watch: Watch;
  readonly #mesh = new LocalMesh(undefined, {
    start: (job, report) => {
      this.jobs.push(job);
      this.#runs.set(job.run, { job, report });
    },
    publish: (run) => this.#onGrant.get(run)?.(),
    stop: (run) => setImmediate(() => this.#end(run, { type: 'stopped' })),
  });
  /** The calendar stands still or jumps. The peer would take both for a sleep, and drop its leases again and again. */
  readonly #sleeps = vi.spyOn(SleepDetector.prototype, 'takeClockJumpMs').mockReturnValue(0);
  #poll = async (): Promise<void> => {};
  service!: PeerService;

  private constructor(setup: Setup, settings: Partial<Watch>) {
    this.#setup = setup;
    this.#watch = { ...name, label: 'peer', since: wallMs(Date.now()), bots: [], budgetUsd: null, ...settings };
  }

  static async start(settings: Partial<Watch> = {}, repository: Partial<FakeRepository> = {}): Promise<PartsWorld> {
    vi.useFakeTimers({ toFake: ['Date'], now: Date.UTC(2026, 5, 1, 9) });
    const issues = [{ number: 1, title: 'Make a report', body: 'Show the sum and the mean.', author: 'anna' }];
    const people = { anna: 'write', 'mesh-bot': 'write' } as const;
    const setup = await Setup.start({ issues, people, ...repository }, undefined, () => Date.now());
    if (settings.base !== undefined) git(setup.bare, 'branch', settings.base, 'main');
    const world = new PartsWorld(setup, settings);
    await world.startMesh();
    return world;
  }

  get github() {
    return this.#setup.github;
  }

  get forge() {
    return this.#setup.repository();
  }

  /** Starts a peer that knows no task, as after all have been pruned. */
  async startMesh(): Promise<void> {
    if (this.service) await this.#mesh.stop(this);
    this.service = (await this.#mesh.start({ ...(await this.#mesh.pc('laptop')), capacity: 8 })).service;
    await this.service.sendCommand({ type: 'watch', watch: this.#watch });
    this.restartPoller();
  }

  /** The poller does not read what has happened so far. */
  watchAnew(): void {
    this.pass();
    this.#watch = { ...this.#watch, since: wallMs(Date.now()) };
    this.restartPoller();
  }

  connect(): Mesh {
    return connectMesh(this.#env, this.service, () => {}, { specialists: listSpecialistNames(noSpecialists) });
  }

  get #env() {
    return this.#world.context(this.#setup.env()).env;
  }

  /** As `peer answer`, `peer retry` and the page do. */
  reply(task: TaskId, request: RetryRequest) {
    return createReplyService(this.#env, this.service, () => {}).send(task, retryRequestSchema.parse(request));
  }

  /** The poller forgets all that it has read. */
  restartPoller(): void {
    const [env, watch, now] = [this.#setup.env(), this.#watch, () => wallMs(Date.now())];
    const watcher = new RepositoryWatcher(
      watch,
      pollingForge(env, now).repository(watch),
      this.connect(),
      now,
      () => {},
    );
    const comments = new ProgressComments(openForge(env), { now, after: () => () => {} }, wallMs(0), () => true);
    this.#poll = async () => {
      await watcher.poll();
      const tasks = this.service.view().tasks();
      await comments.report(
        watch,
        tasks.map((task) => toReportedTask(task, [{ watch }])),
        () => 'laptop',
      );
    };
  }

  pass(ms = 6_000): void {
    vi.setSystemTime(Date.now() + ms);
  }

  /** Polls until a poll changes no task, and at least once. */
  async poll(): Promise<void> {
    const phases = () =>
      `${this.service
        .view()
        .tasks()
        .map(({ state }) => state.phase.name)}`;
    // A task from the page needs real time to find its leader.
    await this.#settle();
    for (let before: string | null = null; before !== phases();) {
      before = phases();
      this.pass();
      await this.#poll();
      await this.#settle();
    }
    this.pass();
  }

  #settle(): Promise<unknown> {
    const isSettled = (): boolean =>
      this.service
        .view()
        .tasks()
        .every(({ task, state: { phase }, stalled }) => {
          const isRunning = [...this.#runs.values()].some(({ job }) => job.task.id === task.id);
          if (phase.name === 'open') return stalled !== null;
          return isRunning === (phase.name === 'assigned' || phase.name === 'publishing');
        });
    return waitFor('every task runs, waits or has ended', isSettled, () => tasksJson(this.service.view()));
  }

  async say(issue: number, body: string, by = 'anna'): Promise<void> {
    this.github.comment(issue, by, body);
    await this.poll();
  }

  /** The label starts an agent, which proposes the plan. */
  async propose(text = plan, label = 'peer'): Promise<void> {
    this.pass();
    this.github.label(1, label, 'anna');
    await this.poll();
    await this.presents(text);
  }

  presents(text = plan): Promise<void> {
    return this.ends(1, {
      type: 'failed',
      reason: 'a plan',
      final: true,
      costUsd: 0.5,
      question: planQuestion,
      plan: text,
    });
  }

  /** The parts get the issues 2, 3 and 4. */
  async approve(text = plan): Promise<void> {
    await this.propose(text);
    await this.say(1, '/peer approve');
  }

  /** The issues whose agents are at work. */
  get working(): readonly number[] {
    return [...this.#runs.values()].map(({ job }) => issueOf(job)).sort((a, b) => a - b);
  }

  /** The issue of each attempt so far. */
  get started(): readonly number[] {
    return this.jobs.map(issueOf).sort((a, b) => a - b);
  }

  jobOf(issue: number): Job {
    const job = this.jobs.findLast((one) => issueOf(one) === issue);
    if (job === undefined) throw new Error(`no agent has worked on #${issue}`);
    return job;
  }

  async ends(issue: number, report: AgentReport): Promise<void> {
    this.#end(this.jobOf(issue).run, report);
    await this.#settle();
    await this.poll();
  }

  #end(run: RunId, report: AgentReport): void {
    this.#runs.get(run)?.report(report);
    this.#runs.delete(run);
  }

  findsNothing(issue: number, summary: string): Promise<void> {
    const result = { branch: 'none', commit: null, pullRequest: null, nothingToDo: true } as const;
    return this.ends(issue, { type: 'done', result, costUsd: 0.25, summary });
  }

  /** The issue's agent opens a pull request. Returns its number. */
  async publishes(issue: number, summary = `The work on #${issue}.`): Promise<number> {
    const { task, run } = this.jobOf(issue);
    const [branch, base] = [resultBranchOf(task), task.body.base ?? 'main'];
    const commit = git(this.#setup.bare, 'commit-tree', `${base}^{tree}`, '-p', base, '-m', branch) as CommitId;
    git(this.#setup.bare, 'update-ref', `refs/heads/${branch}`, commit);
    for (const step of ['push', 'open'] as const)
      await new Promise<void>((resolve) => {
        this.#onGrant.set(run, resolve);
        this.#runs.get(run)?.report({ type: 'ready', step, commit, expectedTip: step === 'open' ? commit : null });
      });
    const verdict = createVerdict('passed', {});
    const { title, body, isPartial } = formatPullRequest(task, 1, commit, { summary, verdict }, 0);
    const number = this.github.openPull({ title, body, head: branch, base, author: 'mesh-bot' });
    const pullRequest = { number, url: `pull/${number}`, state: 'open' as const, ...(isPartial && { isPartial }) };
    const tip = git(this.#setup.bare, 'rev-parse', base).slice(0, 7);
    await this.ends(issue, {
      type: 'done',
      result: { branch, commit, pullRequest, verified: true, base: tip },
      costUsd: 1,
    });
    return number;
  }

  /** Pushes a commit to the base branch, and returns it. */
  commitToMain(): string {
    const { bare } = this.#setup;
    git(bare, 'update-ref', 'refs/heads/main', git(bare, 'commit-tree', 'main^{tree}', '-p', 'main', '-m', 'By hand'));
    return git(bare, 'rev-parse', 'main');
  }

  async merge(pull: number): Promise<void> {
    this.github.mergePull(pull);
    await this.poll();
  }

  async completes(issue: number, summary?: string): Promise<void> {
    await this.merge(await this.publishes(issue, summary));
  }

  /** What the mesh has written on the issue, without its markers. */
  said(issue: number): readonly string[] {
    const own = this.github.comments(issue).filter(({ author }) => author === 'mesh-bot');
    return own.map(({ body }) => body.replaceAll(/<!--.*?-->\n?/g, ''));
  }

  /** The parent's list of parts. */
  get list(): string {
    return (
      this.said(1)
        .findLast((body) => body.includes('What was approved'))
        ?.split('\n\n<details>')[0] ?? ''
    );
  }

  stateOf(issue: number): string | undefined {
    return this.github.issues().find(({ number }) => number === issue)?.state;
  }

  get pieces(): readonly Work[] {
    return piecesOfWork(tasksJson(this.service.view()));
  }

  get parent(): Work {
    return this.pieces.findLast(({ origin }) => origin.key.endsWith('#1')) as Work;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    vi.useRealTimers();
    await this.#mesh[Symbol.asyncDispose]();
    this.#sleeps.mockRestore();
    this.#world[Symbol.dispose]();
    await this.#setup[Symbol.asyncDispose]();
  }
}

const issueOf = ({ task }: Job): number => parseIssueKey(task.body.key)?.number ?? 0;
