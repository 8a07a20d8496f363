import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { clonesOf } from '../e2e/held-agents.ts';
import { expectNothingLeft } from '../e2e/leftovers.ts';
import { generalists, Scene } from '../e2e/support.ts';
import type { ApiKind, ScriptedApi } from '../support/agents/scripted-api.ts';
import type { Env } from '../support/cli.ts';
import type { TaskJson } from '../support/mesh.ts';
import { outcomesOf } from '../support/mesh.ts';
import type { Call } from '../support/messages-api/call.ts';
import { conversation, type Script, says, turn } from '../support/messages-api/script.ts';
import { waitFor } from '../support/wait.ts';
import type { ToolSpelling } from './model-executor.ts';

/** An executor that calls a model, as a person configures it. */
export interface ModelSetup {
  readonly executor: string;
  readonly api: ApiKind;
  readonly tools: ToolSpelling;
  /** The environment of a peer that calls this API with this key. */
  env(apiUrl: string, key: string): Env;
  /** The same for a peer with a plan, if the executor distinguishes a plan from a key. */
  planEnv?(apiUrl: string, token: string): Env;
  /** The id of the agent's session in the log of an attempt. */
  sessionIn(log: string): string | undefined;
}

const keyOf = (peer: string): string => `sk-ant-${peer}`;

/** What every executor that calls a model must do in a mesh, tested with real processes and a scripted API. */
export function describeInAMesh({ executor, api: kind, tools, env, planEnv, sessionIn }: ModelSetup): void {
  const start = (api: ScriptedApi, envOf = env): Promise<Scene> => {
    const starts = generalists
      .slice(0, 3)
      .map((one) => ({ ...one, args: ['--checkpoint-every', '1s'], env: envOf(api.url, keyOf(one.name)) }));
    return Scene.start(starts, ['--executor', executor]);
  };

  describe(`the ${executor} executor, in a mesh that loses a PC`, () => {
    let api: ScriptedApi;
    let scene: Scene;
    beforeAll(async () => {
      api = await kind.start(conversation([]));
      scene = await start(api);
      return async () => {
        await scene[Symbol.asyncDispose]();
        await api.close();
      };
    });
    beforeEach(async () => {
      api.calls.length = 0;
      await scene.mesh.makeWhole();
    });

    test('continues the same session on another PC if its own PC is killed in the middle of a command', async () => {
      api.script = conversation([
        turn([says('Half of it first.'), tools.bash('echo half > half.txt')]),
        // It keeps changing a file, so that there is always something new to save.
        turn([tools.bash('while :; do date +%N > clock.txt; sleep 0.2; done')]),
        turn([says('And the rest.'), tools.bash('rm clock.txt; echo rest > rest.txt')]),
        turn([says('Both halves are there.')]),
      ]);
      const id = await scene.submit('alpha');
      const { worker: chosen } = await scene.task('alpha', id, 'a worker', (task) => task.worker !== null);
      const worker = scene.peer(chosen ?? '');
      await waitFor('the command', () => clonesOf(worker).some((clone) => existsSync(join(clone, 'clock.txt'))));
      const begunAtMs = Date.now();
      const isFromWithin = ({ at }: { readonly at: string }): boolean => Date.parse(at) > begunAtMs;
      // The first checkpoint may have been started before the command, so that its session lacks the call.
      const isSaved = ({ attempts }: TaskJson): boolean =>
        attempts.some(({ checkpoints }) => checkpoints.filter(isFromWithin).length > 1);
      await scene.task('alpha', id, 'a checkpoint from within the command', isSaved);
      await worker.end('SIGKILL');
      const witness = scene.mesh.peers.find((peer) => peer !== worker)?.name ?? '';
      const done = await scene.done(witness, id);
      expect(done.attempts[0]?.outcome).toBe('lapsed');
      expect(outcomesOf(done)).toEqual(['done']);
      expect(done.attempts[1]?.costUsd).toBeGreaterThan(0);
      expect(scene.filesAt(done.result?.commit ?? '')).toEqual(['greeting.txt', 'half.txt', 'rest.txt']);
      expect(scene.pullsFor(7)).toBe(1);

      const [first, second] = done.attempts.map((attempt) => sessionIn(logOf(scene, id, attempt)));
      expect(first).toBeDefined();
      expect(second).toBe(first);
      // One call for each turn: nothing was done twice.
      expect(turnsOf(api.calls)).toEqual([0, 1, 2, 3]);
      expect(api.objections).toEqual([]);
      // No agent of the dead peer still runs and spends money.
      await expectNothingLeft(scene.mesh);
    });

    test('asks the person if the question is in bold, and publishes nothing', async () => {
      const question = 'Do halves go up, or to the even neighbour?';
      api.script = conversation([
        turn([tools.bash('echo half > half.txt')]),
        turn([says(`I cannot finish this without you.\n\n**QUESTION:** ${question}`)]),
      ]);
      scene.github.addIssue({ number: 21, title: 'Round the sums', body: 'They are too exact.', labels: [] });
      const id = await scene.submit('alpha', 21);
      const ended = await scene.task('alpha', id, 'the end', ({ state }) => state === 'failed' || state === 'done');
      expect(ended).toMatchObject({ question, result: null });
      expect(scene.pullsFor(21)).toBe(0);
      expect(turnsOf(api.calls)).toEqual([0, 1]);
    });

    test('takes one turn for a task that leaves a server, a .env file and build output behind', async () => {
      api.script = conversation([
        turn([tools.write('.', '.env', 'PORT=3000\n')]),
        turn([tools.bash('mkdir dist; echo built > dist/app.js; sleep 600 > /dev/null 2>&1 &')]),
        turn([tools.bash("test -e .env && printf '.env\\ndist\\n' > .gitignore; git add -A; git commit -qm Ignore")]),
        turn([says('It is done.')]),
      ]);
      scene.github.addIssue({ number: 29, title: 'Ignore the build', body: 'It is noise.', labels: [] });
      const { result } = await scene.done('alpha', await scene.submit('alpha', 29));
      expect(result).not.toHaveProperty('incomplete');
      expect(scene.filesAt(result?.commit ?? '')).toEqual(['.gitignore', 'greeting.txt']);
      expect(turnsOf(api.calls)).toEqual([0, 1, 2, 3]);
    });

    test('asks the agent once about a forgotten stash, in the same session, and publishes both halves', async () => {
      const commit = 'git add -A; git commit -qm';
      api.script = conversation([
        turn([tools.bash(`echo half > half.txt; git stash -qu; echo rest > rest.txt; ${commit} Rest`)]),
        turn([says('Both halves are there.')]),
        turn([tools.bash(`git stash pop -q; ${commit} Half`)]),
        turn([says('The first half was in a stash.')]),
      ]);
      scene.github.addIssue({ number: 22, title: 'Add both halves', body: 'There is none.', labels: [] });
      const { result } = await scene.done('alpha', await scene.submit('alpha', 22));
      expect(scene.filesAt(result?.commit ?? '')).toEqual(['greeting.txt', 'half.txt', 'rest.txt']);
      expect(result?.pullRequest?.partial).toBeUndefined();
      expect(turnsOf(api.calls)).toEqual([0, 1, 2, 3]);
      const asked = JSON.stringify(api.calls.find(({ turnsSoFar }) => turnsSoFar === 2)?.messages);
      expect(asked).toContain('the stash: `half.txt`');
      expect(api.objections).toEqual([]);
    });

    test('continues the session on another PC after an answer to its question, if its own PC is gone', async () => {
      const question = 'Which greeting do you want?';
      api.script = conversation([
        turn([says('I look at it first.'), tools.bash('cat greeting.txt')]),
        turn([says(`There are two.\nQUESTION: ${question}`)]),
        turn([tools.bash('echo hello > greeting.txt')]),
        turn([says('It says hello.')]),
      ]);
      const id = await scene.submit('alpha', 8);
      const asked = await scene.task('alpha', id, 'the question', (task) => task.question === question);
      const worker = scene.peer(asked.attempts[0]?.worker ?? '');
      await worker.end('SIGKILL');

      const elsewhere = scene.mesh.peers.find((peer) => peer !== worker)?.name ?? '';
      const next = await scene.peer(elsewhere).json<{ id: string }>(['answer', id, 'The longer one.']);
      const done = await scene.done(elsewhere, next.id);
      expect(scene.fileAt(done.result?.commit ?? '', 'greeting.txt')).toBe('hello\n');
      expect(scene.pullsFor(8)).toBe(1);

      // No turn was repeated, and the call after the answer contains the conversation before it.
      expect(turnsOf(api.calls)).toEqual([0, 1, 2, 3]);
      const continued = JSON.stringify(api.calls.find(({ turnsSoFar }) => turnsSoFar === 2)?.messages);
      for (const text of ['I look at it first.', 'helo', question, 'The answer is: The longer one.'])
        expect(continued).toContain(text);
      const sessions = [asked, done].map((task) => task.attempts.map((one) => sessionIn(logOf(scene, task.id, one))));
      expect(sessions[0]).toEqual([expect.any(String)]);
      expect(sessions[1]).toEqual(sessions[0]);
      expect(api.objections).toEqual([]);
    });
  });

  describe(`the ${executor} executor, in a mesh`, () => {
    test('hands over its task when its plan is used up, and bids again after the reset', async () => {
      const work = conversation([
        turn([tools.bash('echo half >> half.txt')]),
        turn([tools.bash('echo rest >> rest.txt')]),
        turn([says('Both halves are there.')]),
      ]);
      const plans = new Plans();
      const script: Script = (call) => {
        const resetsAtS = plans.resetOf(call);
        return resetsAtS === null ? work(call) : kind.refusals.usageLimit(resetsAtS);
      };
      await using api = await kind.start(script);
      await using scene = await start(api, planEnv);
      const unavailable = async (id: string) =>
        (await scene.status('alpha')).peers.find(({ peer }) => peer === id)?.unavailable;

      // Longer than this test takes.
      plans.usedUpNextForS = 3_600;
      const handedOver = await scene.done('alpha', await scene.submit('alpha'));
      expect(outcomesOf(handedOver)).toEqual(['quota', 'done']);
      const [first, next] = handedOver.attempts;
      const spent = first?.worker ?? '';
      expect(next?.worker).not.toBe(spent);
      const commit = handedOver.result?.commit ?? '';
      // Each half is there once: the second attempt continued where the first had stopped.
      expect([scene.fileAt(commit, 'half.txt'), scene.fileAt(commit, 'rest.txt')]).toEqual(['half\n', 'rest\n']);
      const resetsAtS = plans.resets.get(keyOf(scene.peer(spent).name)) ?? 0;
      expect(Date.parse((await unavailable(spent))?.until ?? '')).toBe(resetsAtS * 1_000);

      // Short enough to end during this test.
      plans.usedUpNextForS = 3;
      const another = await scene.done('alpha', await scene.submit('alpha', 8));
      expect(outcomesOf(another)).toEqual(['quota', 'done']);
      const brief = another.attempts[0]?.worker ?? '';
      expect(brief).not.toBe(spent);
      await waitFor('it is back', async () => (await unavailable(brief)) === null);
      const answers = await answersOf(scene, [spent, brief]);
      expect(answers).toEqual([expect.stringMatching(/usage limit/), null]);
    });
  });
}

/** Uses up the plan of the next peer in the middle of a task, for the given number of seconds. */
class Plans {
  readonly resets = new Map<string | null, number>();
  usedUpNextForS: number | null = null;

  /** When the caller's plan is available again, in seconds since the epoch. Null if it is available now. */
  resetOf({ key, turnsSoFar }: Call): number | null {
    if (turnsSoFar === 1 && this.usedUpNextForS !== null) {
      this.resets.set(key, Math.ceil(Date.now() / 1_000) + this.usedUpNextForS);
      this.usedUpNextForS = null;
    }
    const reset = this.resets.get(key) ?? 0;
    return Date.now() < reset * 1_000 ? reset : null;
  }
}

/** How these peers answer a call for bids: null for a bid, otherwise the reason. A late answer means another call. */
async function answersOf(scene: Scene, peers: readonly string[]): Promise<readonly (string | null)[]> {
  for (let issue = 50; ; issue += 1) {
    scene.github.addIssue({ number: issue, title: 'Once more', body: 'It says helo.', labels: [] });
    const { bids } = await scene.done('alpha', await scene.submit('alpha', issue));
    const answers = peers.flatMap((peer) => bids.filter((bid) => bid.peer === peer).map(({ declined }) => declined));
    if (answers.length === peers.length) return answers;
  }
}

const turnsOf = (calls: readonly Call[]): readonly number[] =>
  calls.filter(({ tools }) => tools.length > 0).map(({ turnsSoFar }) => turnsSoFar);

const logOf = (scene: Scene, id: string, { number, worker }: TaskJson['attempts'][number]): string =>
  readFileSync(join(scene.peer(worker).home, 'logs', id, `${number}.log`), 'utf8');
