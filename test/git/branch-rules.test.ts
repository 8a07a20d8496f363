// @module-tag slow

import { copyFileSync, existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { SavedCheckpoint } from '../../src/git/commit/bundle.ts';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import { checkpointSchema } from '../../src/protocol/checkpoint.ts';
import type { Task } from '../../src/protocol/record.ts';
import { handoverOf } from '../../src/protocol/task/source.ts';
import { commit, Desk, write } from '../cli/work/desk.ts';
import { git } from '../support/git/repository.ts';
import { agent, committed, requestFor, runAgent, signal, workspacesIn } from './support.ts';

const personSteps = ['commit', 'commit by Bob', 'signed commit', 'push', 'merge main', 'base moves'] as const;
const agentSteps = ['commit', 'amend', 'edit', 'merge main', 'merge main and edit', 'rebase', 'side branch'] as const;
const endings = ['crash', 'question', 'take over and hand back', 'base moves', 'a colleague pushes'] as const;

const steps = <Step>(all: readonly Step[], maxLength: number) => fc.array(fc.constantFrom(...all), { maxLength });

/** A person's branch, and the attempts at it. Every change is a file of its own, so none may ever be missing. */
class Story implements AsyncDisposable {
  readonly desk = new Desk();
  readonly laptop = this.desk.clone('laptop');
  readonly #colleague = this.desk.clone('colleague');
  readonly #files: string[] = [];
  /** The commits that have been handed over. */
  #personCommits: readonly string[] = [];
  /** The subjects of the agent's commits since the last handover, oldest first. Each is the name of its file. */
  #agentSubjects: string[] = [];
  #task: Task | null = null;
  #saved: SavedCheckpoint | null = null;
  #attempt = 0;
  #mainCommits = 0;

  /** Whether the work continues the pushed branch, as with an open pull request. */
  readonly #continuesBranch: boolean;
  /** The last commit that a colleague pushed to that branch before an attempt began. The result must keep it. */
  #pushedCommit: string | null = null;

  constructor(continuesBranch: boolean) {
    this.#continuesBranch = continuesBranch;
  }

  /** Of the repository's usual kind, because the peer leaves out other files that the agent omits from its commit. */
  #newFile(): string {
    const name = `file-${this.#files.length}.ts`;
    this.#files.push(name);
    return name;
  }

  moveBase(): void {
    this.#mainCommits += 1;
    commit(this.#colleague, { [`main-${this.#mainCommits}`]: 'main\n' });
    git(this.#colleague, 'push', '--quiet');
  }

  personDoes(step: (typeof personSteps)[number]): void {
    if (step === 'base moves') return this.moveBase();
    if (step === 'push') return void git(this.laptop, 'push', '--quiet', '--set-upstream', 'origin', 'lexer');
    if (step === 'merge main') {
      this.moveBase();
      return void git(this.laptop, 'pull', '--quiet', '--no-rebase', '--no-edit', 'origin', 'main');
    }
    commit(this.laptop, { [this.#newFile()]: 'person\n' });
    if (step === 'commit by Bob') git(this.laptop, 'commit', '--quiet', '--amend', '--no-edit', '--author=Bob <bob@x>');
    // A signature is a header that no copy of the commit would have.
    const sign = `git cat-file commit HEAD | sed '/^committer /a gpgsig signature' | git hash-object -w -t commit --stdin`;
    if (step === 'signed commit') runAgent(this.laptop, `git update-ref HEAD $(${sign})`);
  }

  async handOver(): Promise<void> {
    write(this.laptop, { [this.#newFile()]: 'uncommitted\n' });
    const { id, stderr } = await this.desk.handOver(this.laptop, '--base', this.#continuesBranch ? 'lexer' : 'main');
    const view = this.desk.service.tasks().find(({ task }) => id !== '' && task.id.startsWith(id));
    const handover = view && handoverOf(view.task.body);
    if (!view || !handover) throw new Error(stderr);
    const continues = this.#continuesBranch && { continues: { branch: 'lexer', pull: null } };
    const source = { type: 'prompt', handover, localBranch: 'lexer', ...continues } as const;
    this.#task = { ...view.task, body: { ...view.task.body, base: 'main', source } };
    this.desk.service.change({ ...view, task: this.#task });
    this.#saved = { ...handover, file: join(this.desk.folder, handover.blob), hasSession: false };
    this.#personCommits = [...git(this.laptop, 'rev-list', 'HEAD').split('\n'), handover.commit];
    this.#agentSubjects = [];
  }

  /** Opens the next attempt on a PC that has not seen the work, and lets the agent take its steps. */
  async attempt(script: readonly (typeof agentSteps)[number][]): Promise<Workspace> {
    if (script.some((step) => /main|rebase/.test(step))) this.moveBase();
    this.#attempt += 1;
    const request = { ...(this.#task && { task: this.#task }), attempt: this.#attempt, savedWork: this.#saved };
    const workspaces = workspacesIn(join(this.desk.folder, `pc-${this.#attempt}`));
    const workspace = await workspaces.open(requestFor(this.desk.origin, request));
    const stashed = (command: string): string => `git stash -qu; ${command}; git stash pop -q || true`;
    const merge = stashed('git merge -q --no-edit origin/main');
    for (const step of script) {
      // B2 allows a squash if the agent stashes the colleague's files, which the peer has merged but not committed.
      if (/main|rebase/.test(step) && this.#isMergePending(workspace)) continue;
      if (step === 'merge main') agent(workspace, merge);
      else if (step === 'rebase') agent(workspace, stashed('git rebase -q origin/main'));
      else {
        const file = this.#newFile();
        const add = `echo agent > ${file}; git add ${file}`;
        const commits = `${add}; git commit -qm ${file}`;
        if (step === 'commit' || step === 'side branch') this.#agentSubjects.push(file);
        const scripts = {
          commit: commits,
          edit: `echo agent > ${file}`,
          amend: `${add}; git commit -q --amend --no-edit`,
          'merge main and edit': `${merge}; ${add}; git commit -q --amend --no-edit`,
          'side branch': `git switch -qc ${file}; ${commits}; git switch -q -; git merge -q --no-ff --no-edit ${file}`,
        };
        agent(workspace, scripts[step]);
      }
      // git's own rebase drops what a merge holds, so the agent must not do both.
      if (step === 'merge main and edit' || step === 'amend') break;
    }
    return workspace;
  }

  #isMergePending({ clone }: Workspace): boolean {
    return (
      this.#pushedCommit !== null &&
      git(clone, 'diff', '--name-only', '--diff-filter=A', 'HEAD', this.#pushedCommit).includes('file-')
    );
  }

  async save(workspace: Workspace, commit: Parameters<Workspace['packWork']>[0]['commit'] = null): Promise<void> {
    const whileSuspended = <T>(read: () => Promise<T>): Promise<T> => read();
    const packed = await workspace.packWork({ hasSession: false, commit, isFinished: false, whileSuspended }, signal);
    if (packed === null) throw new Error('nothing was saved');
    const file = join(this.desk.folder, `${this.#attempt}`.padStart(64, '0'));
    copyFileSync(packed.file, file);
    this.#saved = { file, base: workspace.atStart.point.remoteBase, commit: packed.commit, hasSession: false };
  }

  async end(ending: (typeof endings)[number]): Promise<void> {
    const [view, saved] = [this.desk.service.views.get(this.#task?.id as Task['id']), this.#saved];
    if (view === undefined || saved === null) throw new Error('nothing was handed over');
    if (ending === 'base moves') this.moveBase();
    if (ending === 'a colleague pushes' && this.#continuesBranch) {
      const clone = this.desk.clone(`colleague-${this.#attempt}`, '--branch=lexer');
      this.#pushedCommit = commit(clone, { [this.#newFile()]: 'colleague\n' });
      git(clone, 'push', '--quiet');
    }
    if (ending === 'question') this.#task = { ...view.task, body: { ...view.task.body, round: this.#attempt + 1 } };
    if (ending !== 'take over and hand back') return;
    const { file, base, commit: savedCommit } = saved;
    const numbers = { bytes: statSync(file).size, attempt: 1, number: 1, at: 1 };
    const checkpoint = checkpointSchema.parse({
      blob: file.slice(-64),
      base,
      commit: savedCommit,
      ...numbers,
      finished: false,
      session: null,
    });
    this.desk.service.change({ ...view, state: { ...view.state, checkpoint } });
    expect(await this.desk.peer(this.laptop, ['checkout', view.task.id])).toMatchObject({ code: 0 });
    expect(git(this.laptop, 'status', '--short', '--branch')).toMatch(/^## lexer[^\n]*$/);
    expect(git(this.laptop, 'rev-parse', 'HEAD')).toBe(savedCommit);
    this.desk.service.views.clear();
    await this.handOver();
  }

  /** Checks B1 to B3 on the saved work, and that a rebase keeps it whole. */
  check(): void {
    const { file = '', commit: tip = '' } = this.#saved ?? {};
    const judge = this.desk.clone(`judge-${this.#attempt}`);
    git(judge, 'fetch', '--quiet', file, 'refs/mesh/work');
    const list = (...args: readonly string[]): string[] =>
      git(judge, ...args)
        .split('\n')
        .filter(Boolean);
    const pushed = this.#pushedCommit === null ? [] : [this.#pushedCommit];
    expect(list('rev-list', tip)).toEqual(expect.arrayContaining([...this.#personCommits, ...pushed]));
    const agentRange = [tip, '--not', 'origin/main', ...pushed, `${this.#personCommits.at(-1)}`];
    const subjects = list('log', '--reverse', '--topo-order', '--no-merges', '--format=%s', ...agentRange);
    expect(subjects.filter((subject) => subject !== 'Finish the parser' && !subject.startsWith('Merge'))).toEqual(
      this.#agentSubjects,
    );
    const unfinished = list('rev-list', '--no-merges', '--grep=^Mesh-Unfinished', ...agentRange);
    expect(unfinished.filter((id) => id !== tip)).toEqual([]);
    for (const line of list('rev-list', '--merges', '--parents', ...agentRange)) {
      const [merge = '', ...parents] = line.split(' ');
      expect(list('merge-base', '--independent', ...parents)).toHaveLength(parents.length);
      expect(list('diff-tree', '-r', '-c', '--name-only', '--no-commit-id', merge)).toEqual([]);
    }
    git(judge, 'switch', '--quiet', '--detach', tip);
    git(judge, 'rebase', '--quiet', 'origin/main');
    expect(this.#files.filter((name) => !existsSync(join(judge, name)))).toEqual([]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.desk[Symbol.asyncDispose]();
  }
}

const stories = fc.record({
  continuesBranch: fc.boolean(),
  history: steps(personSteps, 5),
  attempts: fc.array(fc.record({ script: steps(agentSteps, 3), ending: fc.constantFrom(...endings) }), {
    maxLength: 3,
  }),
  lastScript: steps(agentSteps, 3),
});

const rebasesColleaguesCommit: typeof stories extends fc.Arbitrary<infer Value> ? Value : never = {
  continuesBranch: true,
  history: ['commit', 'base moves'],
  attempts: [
    { script: [], ending: 'a colleague pushes' },
    { script: ['side branch'], ending: 'crash' },
  ],
  lastScript: ['rebase', 'commit', 'commit'],
};

test('a person’s commits keep their ids, the agent’s stay apart, and a merge holds only a merge', async () => {
  const property = fc.property(stories, async ({ continuesBranch, history, attempts, lastScript }) => {
    await using story = new Story(continuesBranch);
    await story.desk.world.serve(story.desk.service);
    git(story.laptop, 'switch', '--quiet', '--create', 'lexer');
    if (continuesBranch) story.personDoes('push');
    for (const step of history) story.personDoes(step);
    await story.handOver();
    for (const { script, ending } of attempts) {
      await story.save(await story.attempt(script));
      story.check();
      await story.end(ending);
    }
    const workspace = await story.attempt(lastScript);
    await story.save(workspace, await committed(workspace));
    story.check();
  });
  const numRuns = Number(process.env.BRANCH_STORIES ?? 8);
  await fc.assert(property, { numRuns, examples: [[rebasesColleaguesCommit]], endOnFailure: true });
}, 3_600_000);
