import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import type { Executor, NoteChannel } from '../../src/agents/executors/executor.ts';
import { alive } from '../agents/support.ts';
import type { ApiKind, ScriptedApi } from '../support/agents/scripted-api.ts';
import { blocksOf } from '../support/messages-api/call.ts';
import {
  type Block,
  conversation,
  creditsRequired,
  cutStream,
  first,
  type Reply,
  type Script,
  says,
  stalledStream,
  type Turn,
  turn,
  uses,
} from '../support/messages-api/script.ts';
import { inNewSession } from '../support/system/new-session.ts';
import { waitFor } from '../support/wait.ts';
import { cannot } from './cannot.ts';
import {
  type Behaviour,
  type Bench,
  type ExecutorWorld,
  executorContract,
  killAll,
  runInTestShell,
  useBench,
  usesTestShell,
} from './executor.ts';

/** The tools of the executor's agent, as the model calls them. */
export interface ToolSpelling {
  bash(command: string): Block;
  /** A file in the working folder. */
  write(cwd: string, name: string, content: string): Block;
}

export interface ModelHarness {
  readonly api: ApiKind;
  readonly tools: ToolSpelling;
  /** A model that a specialist can ask for. */
  readonly model: string;
  /** An executor that calls this API. Its pauses between retries are short enough for a test. */
  make(url: string, key: string): Executor;
  /** The same with a person's plan, if the executor distinguishes a plan from a key. */
  makeWithPlan?(url: string): Executor;
}

const key = 'sk-ant-a-key-for-tests';
/** Searches the environment, command line and input file of every process of the run. It does not find itself. */
const searchForKey = `
for p in /proc/[0-9]*; do
  grep -qa "$ISSUE_MESH_RUN" $p/environ || continue
  cat $p/environ $p/cmdline
  [ -f $p/fd/0 ] && cat $p/fd/0
done 2>/dev/null | tr '\\0' '\\n' | grep -ao -e 'ISSUE_MESH_RUN=.*' -e 'sk-ant-a[-]key-for-tests' | sort -u`;
const resetsAtSeconds = (): number => Math.floor(Date.now() / 1_000) + 7_200;

/**
 * The contract of all executors. `cannot.ts` says what one of them cannot do, and why. An executor whose agent is any
 * program needs no more than a world for the general part.
 */
export function contractOf(name: keyof typeof cannot, subject: ModelHarness | (() => Promise<ExecutorWorld>)): void {
  const harness = typeof subject === 'function' ? null : subject;
  executorContract(name, typeof subject === 'function' ? subject : () => modelWorld(subject));
  const reasons: Readonly<Record<string, string | undefined>> = cannot[name];
  describe(`what ${name} does with its model`, () => {
    const bench = useBench();
    let api: ScriptedApi | null = null;
    afterEach(() => api?.close());
    const startFor =
      (harness: ModelHarness) =>
      async (script: Script, { isPlan = false } = {}): Promise<ModelWorld> => {
        const started = await harness.api.start(script, isPlan ? undefined : [key]);
        api = started;
        const executor = (isPlan ? harness.makeWithPlan?.(started.url) : undefined) ?? harness.make(started.url, key);
        return { api: started, bench, harness, executor };
      };
    for (const [title, run] of Object.entries(cases)) {
      const reason = reasons[title] ?? reasons.all;
      if (reason !== undefined) test(title, ({ skip }) => skip(`an executor cannot do this: ${reason}`));
      else if (harness !== null) test(title, () => run({ start: startFor(harness), bench, harness }));
    }
    test('has a reason for each case that is left out, and for no other', () => {
      const unknown = Object.keys(reasons).filter((title) => title !== 'all' && !(title in cases));
      expect(unknown).toEqual([]);
      expect(harness !== null || reasons.all !== undefined).toBe(true);
    });
  });
}

interface ModelWorld {
  readonly api: ScriptedApi;
  readonly bench: Bench;
  readonly harness: ModelHarness;
  readonly executor: Executor;
}
interface Scene {
  readonly bench: Bench;
  readonly harness: ModelHarness;
  start(script: Script, options?: { readonly isPlan?: boolean }): Promise<ModelWorld>;
}

/** Only the calls of the conversation have tools. */
const mainCalls = ({ api }: ModelWorld) => api.calls.filter(({ tools }) => tools.length > 0);

/** Work that succeeds in the end, whatever went wrong before. */
const wellInTheEnd = ({ bench, harness: { tools } }: Scene): Script =>
  conversation([
    turn([says('I shall write it.'), tools.write(bench.cwd, 'b.txt', 'b\n')], { usage: { input: 1_000, output: 100 } }),
    turn([says('all done')], { usage: { input: 1_200, output: 50 } }),
  ]);
const forEver =
  ({ tools }: ModelHarness, usage: Turn['usage'] = {}): Script =>
  (call) =>
    call.tools.length === 0 ? turn([says('ok')]) : turn([tools.bash('echo again')], { usage });
const always =
  (reply: () => Reply): Script =>
  () =>
    reply();

const badRequest = (): Reply => ({
  type: 'refusal',
  status: 400,
  body: { type: 'error', error: { type: 'invalid_request_error', message: 'the request is too odd' } },
});

async function recoversFrom(scene: Scene, ...replies: readonly Reply[]): Promise<ModelWorld> {
  const world = await scene.start(first(replies, wellInTheEnd(scene)));
  const outcome = await scene.bench.run(world.executor);
  expect(outcome).toMatchObject({ type: 'finished', summary: expect.stringContaining('all done') });
  expect(scene.bench.read('b.txt')).toBe('b\n');
  expect(mainCalls(world)).toHaveLength(replies.length + 2);
  // The history contains the first reply, and only once.
  const roles = mainCalls(world)
    .at(-1)
    ?.messages.map(({ role }) => role);
  expect(roles?.filter((role) => role === 'assistant')).toHaveLength(1);
  expect(world.api.objections).toEqual([]);
  return world;
}

/** The API rejects every conversation that has the output of the agent's first command. */
async function goesOnAfterRejection({ start, bench, harness }: Scene, options?: { readonly isPlan: boolean }) {
  let wasRejected = false;
  const world = await start((call) => {
    if (JSON.stringify(call.messages).includes('sample-42')) {
      wasRejected = true;
      return badRequest();
    }
    const isDone = wasRejected || call.tools.length === 0;
    return turn([isDone ? says('all done') : harness.tools.bash('echo b > b.txt; echo sample-$((6 * 7))')]);
  }, options);
  expect(await bench.run(world.executor)).toMatchObject({ type: 'finished', summary: 'all done' });
  expect(bench.read('b.txt')).toBe('b\n');
  expect(JSON.stringify(mainCalls(world).at(-1)?.messages)).toMatch(/Please add b\.txt\..*git status/s);
}

async function runsOutAt(scene: Scene, script: Script, options?: { readonly isPlan: boolean }) {
  const world = await scene.start(script, options);
  const outcome = await scene.bench.run(world.executor);
  expect(alive(scene.bench.mark)).toBe(0);
  if (outcome.type !== 'quota') throw new Error(`expected the outcome quota, got ${JSON.stringify(outcome)}`);
  return { ...outcome, world };
}

/** Codex names only the minute of a reset, so its executor waits for the next one. */
function expectResetAt(until: number | null, atSeconds: number): void {
  expect([atSeconds * 1_000, (Math.floor(atSeconds / 60) + 1) * 60_000]).toContain(until);
}

/** Expects the same outcome with a key and with a subscription. */
async function runsOutWithEachLogin(scene: Scene, reply: () => Reply, expected: object): Promise<void> {
  for (const isPlan of scene.harness.makeWithPlan ? [false, true] : [false]) {
    const { world, mayBeTaskFault = false, ...outcome } = await runsOutAt(scene, always(reply), { isPlan });
    expect({ ...outcome, mayBeTaskFault }, isPlan ? 'with a subscription' : 'with a key').toMatchObject(expected);
    await world.api.close();
  }
}

const cases = {
  'sends the prompts with the API key, and marks what to cache': async (scene: Scene) => {
    const world = await scene.start(wellInTheEnd(scene));
    await scene.bench.run(world.executor, { prompt: 'The one prompt.', specialist: { prompt: 'You are a tester.' } });
    for (const call of mainCalls(world)) {
      expect(call.key).toBe(key);
      expect(call.cacheControls).toBeGreaterThan(0);
      expect(JSON.stringify(call.messages)).toContain('The one prompt.');
      expect(JSON.stringify(call.system)).toContain('You are a tester.');
    }
  },
  'finishes with sockets as its output, as on macOS, also after long lines': async ({
    start,
    bench,
    harness,
  }: Scene) => {
    // Claude Code removes spaces at the end of a line when it writes a file.
    const text = 'A sentence that makes the line long. '.repeat(800).trimEnd();
    const world = await start(
      conversation([
        turn([says(text), harness.tools.write(bench.cwd, 'b.txt', `${text}\n`)]),
        turn([harness.tools.bash('cat b.txt; cat b.txt >&2')]),
        turn([says('all done')]),
      ]),
    );
    const outcome = await bench.run(world.executor, { outputTransport: 'sockets' });
    expect(outcome).toMatchObject({ type: 'finished', summary: 'all done' });
    expect(bench.read('b.txt')).toBe(`${text}\n`);
  },
  'reports the total tokens and cost': async (scene: Scene) => {
    const world = await scene.start(wellInTheEnd(scene));
    await scene.bench.run(world.executor);
    expect(scene.bench.last('usage')).toMatchObject({ inputTokens: 2_200, outputTokens: 150 });
    expect(scene.bench.last('usage')?.costUsd).toBeGreaterThan(0);
  },
  'uses the model of the specialist': async (scene: Scene) => {
    const world = await scene.start(wellInTheEnd(scene));
    await scene.bench.run(world.executor, { specialist: { model: scene.harness.model } });
    expect(mainCalls(world).every(({ model }) => model.includes(scene.harness.model))).toBe(true);
  },
  'is unavailable if its API key is rejected': async (scene: Scene) => {
    const { until, why } = await runsOutAt(scene, always(scene.harness.api.refusals.badKey));
    expect(until).toBeNull();
    expect(why).toMatchObject({ code: 'login-rejected', login: expect.stringMatching(/key$/) });
  },
  'is unavailable if its API key lacks a permission': async (scene: Scene) => {
    const { until, why } = await runsOutAt(scene, always(scene.harness.api.refusals.forbidden));
    expect(until).toBeNull();
    expect(why).toMatchObject({ code: 'login-rejected', login: expect.stringMatching(/key$/) });
  },
  'is unavailable if the account has no credit': async (scene: Scene) => {
    const { why } = await runsOutAt(scene, always(scene.harness.api.refusals.noCredit));
    expect(why.code).toBe('no-credit');
  },
  'is unavailable at the monthly cap of its account, without further tries': async (scene: Scene) => {
    const { why, world } = await runsOutAt(scene, always(scene.harness.api.refusals.monthlyCap));
    expect(why.code).toMatch(/^(?:usage-limit|no-credit)$/);
    expect(mainCalls(world).length).toBeLessThan(3);
  },
  'names its model': async (scene: Scene) => {
    const world = await scene.start(wellInTheEnd(scene));
    await scene.bench.run(world.executor);
    expect(scene.bench.last('model')?.name).toBe(mainCalls(world).at(-1)?.model);
  },
  'waits for the end of a short rate limit': async (scene: Scene) => {
    await recoversFrom(scene, scene.harness.api.refusals.rateLimited(1));
  },
  'is unavailable until the end of a long rate limit': async (scene: Scene) => {
    const startedAt = Date.now();
    const { until } = await runsOutAt(
      scene,
      always(() => scene.harness.api.refusals.rateLimited(3_600)),
    );
    expect(until).toBeGreaterThan(startedAt + 3_599_000);
    expect(until).toBeLessThan(Date.now() + 3_601_000);
  },
  'is unavailable until the usage limit of a plan is reset': async (scene: Scene) => {
    const at = resetsAtSeconds();
    const { until } = await runsOutAt(
      scene,
      always(() => scene.harness.api.refusals.usageLimit(at)),
      { isPlan: true },
    );
    expectResetAt(until, at);
  },
  'keeps its work if it reaches a usage limit in the middle': async (scene: Scene) => {
    const at = resetsAtSeconds();
    const limited = scene.harness.api.refusals.usageLimit(at);
    const script = wellInTheEnd(scene);
    const { until } = await runsOutAt(scene, (call) => (call.turnsSoFar === 0 ? script(call) : limited), {
      isPlan: true,
    });
    expectResetAt(until, at);
    expect(scene.bench.read('b.txt')).toBe('b\n');
  },
  'repeats the call if the API is overloaded': async (scene: Scene) => {
    await recoversFrom(scene, scene.harness.api.refusals.overloaded(), scene.harness.api.refusals.overloaded());
  },
  'repeats the call after an internal error of the API': async (scene: Scene) => {
    await recoversFrom(scene, scene.harness.api.refusals.broken());
  },
  'is unavailable for a while if the API stays overloaded': async (scene: Scene) => {
    const why = { code: 'api-down', said: expect.stringMatching(/529|overloaded|capacity/i) };
    await runsOutWithEachLogin(scene, scene.harness.api.refusals.overloaded, {
      until: null,
      why,
      mayBeTaskFault: false,
    });
  },
  'reports an outage if the API keeps answering 429 without a limit or a reset': async (scene: Scene) => {
    const expected = { until: null, why: { code: 'api-down' }, mayBeTaskFault: false };
    await runsOutWithEachLogin(scene, scene.harness.api.refusals.throttled, expected);
    expect(scene.bench.last('plan')).toBeUndefined();
  },
  'reports an outage if it cannot connect to the API': async ({ start, bench, harness }: Scene) => {
    const { api, executor } = await start(always(harness.api.refusals.broken), { isPlan: true });
    await api.close();
    const outcome = await bench.run(executor);
    expect(outcome).toEqual({ type: 'quota', until: null, why: { code: 'api-down', said: expect.any(String) } });
  },
  'holds back only a model that its plan does not include, and fails a task that chose it': async (scene: Scene) => {
    const { executor } = await scene.start(
      always(() => creditsRequired(resetsAtSeconds())),
      { isPlan: true },
    );
    const specialist = { model: 'fable' };
    const why = { code: 'model-limit', family: 'fable', needsCredits: true };
    expect(await scene.bench.run(executor, { specialist })).toMatchObject({ type: 'quota', until: null, why });
    expect(await scene.bench.run(executor, { specialist, model: 'fable' })).toEqual({
      type: 'failed',
      reason: expect.stringMatching(/credits.*retry --model sonnet/),
      isFinal: true,
    });
    expect(scene.bench.last('plan')).toBeUndefined();
  },
  'reports an outage that the task may have caused if the API keeps answering 500': async (scene: Scene) => {
    await runsOutWithEachLogin(scene, scene.harness.api.refusals.broken, {
      why: { code: 'api-down' },
      mayBeTaskFault: true,
    });
  },
  'reports an outage that the task may have caused if every stream is cut': async (scene: Scene) => {
    await runsOutWithEachLogin(scene, cutStream, { why: { code: 'api-down' }, mayBeTaskFault: true });
  },
  'tells the limit of a model family from that of the account': async (scene: Scene) => {
    const [at, { refusals }] = [resetsAtSeconds(), scene.harness.api];
    const why = { code: 'model-limit', family: expect.stringMatching(/^(?:opus|gpt-codex-spark)$/) };
    await runsOutWithEachLogin(scene, () => refusals.familyLimit(at), { until: at * 1_000, why });
    await runsOutWithEachLogin(scene, () => refusals.usageLimit(at), { why: { code: 'usage-limit' } });
  },
  'fails with the reason if the API does not accept the request': async (scene: Scene) => {
    const { executor } = await scene.start(always(badRequest));
    expect(await scene.bench.run(executor)).toMatchObject({ type: 'failed', reason: expect.stringMatching(/too odd/) });
  },
  'goes on in a new conversation if the API rejects the old one': async (scene: Scene) => {
    await goesOnAfterRejection(scene);
  },
  'keeps its conversation if the API rejects a new one too': async ({ start, bench, harness }: Scene) => {
    let isRejecting = true;
    let hasWorked = false;
    const world = await start((call) => {
      hasWorked ||= JSON.stringify(call.messages).includes('sample-42');
      if (hasWorked && isRejecting) return badRequest();
      return turn([
        hasWorked || call.tools.length === 0 ? says('all done') : harness.tools.bash('echo sample-$((6 * 7))'),
      ]);
    });
    expect(await bench.run(world.executor)).toMatchObject({ type: 'failed' });
    isRejecting = false;
    expect(await bench.run(world.executor, { followUp: 'Go on.' })).toMatchObject({ type: 'finished' });
    expect(JSON.stringify(mainCalls(world).at(-1)?.messages)).toContain('sample-42');
  },
  'goes on in a new conversation also with the login of a plan': async (scene: Scene) => {
    await goesOnAfterRejection(scene, { isPlan: true });
  },
  'fails for good after a refusal by policy': async (scene: Scene) => {
    for (const isPlan of [false, true]) {
      const world = await scene.start(always(scene.harness.api.refusals.policy), { isPlan });
      const outcome = await scene.bench.run(world.executor);
      expect(outcome).toMatchObject({ type: 'failed', isFinal: true, reason: expect.stringMatching(/usage policy/) });
      expect(JSON.stringify(mainCalls(world))).not.toContain('You have worked on this before');
      await world.api.close();
    }
  },
  'repeats the call if its stream is cut, and keeps only the complete reply': async (scene: Scene) => {
    await recoversFrom(scene, cutStream());
  },
  'runs no tool if the stream is cut in the middle of its input': async (scene: Scene) => {
    const half = turn([scene.harness.tools.write(scene.bench.cwd, 'half.txt', 'a long text that never arrives whole')]);
    await recoversFrom(scene, cutStream(half, 5));
    expect(scene.bench.read('half.txt')).toBeNull();
  },
  'fails when it reaches its limit of turns': async (scene: Scene) => {
    const world = await scene.start(forEver(scene.harness));
    const outcome = await scene.bench.run(world.executor, { limits: { turns: 3 } });
    expect(outcome).toMatchObject({
      type: 'failed',
      reason: expect.stringMatching(/3 turns|turns.*3/),
      isFinal: true,
    });
    expect(mainCalls(world)).toHaveLength(3);
  },
  'fails when it has spent its budget': async (scene: Scene) => {
    const world = await scene.start(forEver(scene.harness, { input: 1_000_000, output: 1_000 }));
    const outcome = await scene.bench.run(world.executor, { limits: { costUsd: 0.5 } });
    expect(outcome).toMatchObject({ type: 'failed', reason: expect.stringMatching(/budget/i) });
    expect(mainCalls(world)).toHaveLength(1);
    expect(scene.bench.last('usage')?.costUsd).toBeGreaterThan(0.5);
    // The API proxy refuses with the status 400 too.
    expect(scene.bench.progress().join()).not.toContain('new conversation');
  },
  'reports a tool that is not allowed, and does not run it': async (scene: Scene) => {
    const { tools } = scene.harness;
    const world = await scene.start(
      conversation([turn([tools.bash('touch forbidden.txt')]), turn([says('all done')])]),
    );
    await scene.bench.run(world.executor, { specialist: { tools: ['Read', 'Write'] } });
    expect(scene.bench.last('denied')).toMatchObject({
      tool: expect.stringMatching(/^bash$/i),
      detail: expect.stringContaining('forbidden.txt'),
    });
    expect(scene.bench.read('forbidden.txt')).toBeNull();
  },
  'hides its API key from the tools': async (scene: Scene) => {
    const world = await scene.start(
      conversation([turn([scene.harness.tools.bash(searchForKey)]), turn([says('all done')])]),
    );
    await scene.bench.run(world.executor);
    const results = mainCalls(world).at(-1)?.messages.flatMap(blocksOf) ?? [];
    const seen = JSON.stringify(results.filter(({ type }) => type === 'tool_result'));
    expect(seen).toContain(scene.bench.mark);
    expect(seen).not.toContain(key);
  },
  'gives its commands the shell of the tests also with the login of a plan': async ({
    start,
    bench,
    harness,
  }: Scene) => {
    const script = conversation([turn([harness.tools.bash(usesTestShell)]), turn([says('all done')])]);
    await runInTestShell(bench, (await start(script, { isPlan: true })).executor);
  },
  'ends with a question that has its options, whichever way the model sends them': async ({ start, bench }: Scene) => {
    const [question, options] = ['QUESTION: Which one?', ['Round', 'Count in millicents']];
    const world = await start((call) => {
      const tool = call.tools.find((name) => /ask_?user|user_input_async|message_to_user/i.test(name));
      if (tool === undefined) return turn([says(`${options.join('\n')}\n${question}`)]);
      const input = /message/.test(tool)
        ? { message: options.join('\n') }
        : { questions: [{ title: 'How?', options }] };
      return turn([call.turnsSoFar === 0 ? uses(tool, input) : says(question)]);
    });
    const summary = expect.stringMatching(/Round.*Count in millicents.*QUESTION: Which one\?$/s);
    expect(await bench.run(world.executor)).toEqual({ type: 'finished', summary });
  },
  'reports what the model says beside its last tool call': async ({ start, bench, harness: { tools } }: Scene) => {
    const world = await start(
      conversation([
        turn([says('I shall look.'), tools.bash('true')]),
        turn([says('Sums round down.'), tools.bash('true')]),
        turn([tools.bash('true')]),
        turn([says('See above.')]),
      ]),
    );
    expect(await bench.run(world.executor)).toMatchObject({
      summary: 'See above.',
      messageBeforeLast: 'Sums round down.',
    });
  },
  'resumes a session with the whole conversation, and with the interrupted call as an error': async (scene: Scene) => {
    const world = await scene.start(interruptedScript(scene.harness, scene.bench.cwd));
    await interruptAndGoOn(world);
    const messages = mainCalls(world).at(-1)?.messages ?? [];
    const text = JSON.stringify(messages);
    expect(text.split('Please add b.txt.')).toHaveLength(2);
    expect(text).toContain('Go on now.');
    expect(messages.flatMap(blocksOf)).toContainEqual(expect.objectContaining({ type: 'tool_result', is_error: true }));
    expect(world.api.objections).toEqual([]);
  },

  'passes on what people say between two turns': async ({ start, bench, harness: { tools } }) => {
    const waits = tools.bash('until test -e go.txt; do sleep 0.1; done');
    const world = await start(conversation([turn([waits]), turn([tools.bash('touch two.txt')]), turn([says('done')])]));
    const person = saying(
      () => mainCalls(world).length === 1,
      () => writeFileSync(join(bench.cwd, 'go.txt'), ''),
    );
    expect(await bench.run(world.executor, person)).toEqual({ type: 'finished', summary: 'done' });
    expect(person.heard).toEqual(['one']);
    const said = mainCalls(world).map(({ messages }) => JSON.stringify(messages).split(words).length - 1);
    expect(said).toEqual([0, 1, 1]);
    expect(world.api.objections).toEqual([]);
  },

  'passes on what people say during the last turn': async ({ start, bench }) => {
    const isOver = Promise.withResolvers<void>();
    const script = conversation([turn([says('All done.')]), turn([says('Now the left one.')])]);
    const world = await start(async (call) => {
      if (call.tools.length > 0 && call.turnsSoFar === 0) await isOver.promise;
      return script(call);
    });
    const person = saying(() => mainCalls(world).length === 1, isOver.resolve);
    const outcome = await bench.run(world.executor, person);
    expect(outcome).toEqual({ type: 'finished', summary: 'All done.\n\nNow the left one.' });
    expect(person.heard).toEqual(['one']);
  },
} satisfies Record<string, (scene: Scene) => Promise<void>>;
export type Case = keyof typeof cases;

const words = 'Take the left one.';
/** The agent's program must have read the words by then. If it has not, the test fails, and the next run has them. */
const readMs = 1_000;

/** Somebody who says something as soon as they can. The agent goes on a moment later. */
function saying(canSpeak: () => boolean, goOn: () => void): { readonly words: NoteChannel; readonly heard: string[] } {
  const heard: string[] = [];
  const listen: NoteChannel['subscribe'] = (tell) => {
    void waitFor('the time to speak', canSpeak).then(() => {
      tell({ key: 'one', text: words });
      setTimeout(goOn, readMs);
    });
    return () => {};
  };
  return { words: { subscribe: listen, acknowledge: (key) => heard.push(key) }, heard };
}

async function interruptAndGoOn({ bench, executor }: ModelWorld): Promise<void> {
  const run = bench.run(executor);
  await waitFor('the second step', () => bench.read('begun.txt') !== null, bench.progress);
  killAll(bench.mark);
  await run;
  expect(await bench.run(executor, { followUp: 'Go on now.' })).toMatchObject({ type: 'finished' });
}

const interruptedScript = ({ tools }: ModelHarness, cwd: string): Script =>
  conversation([
    turn([says('First.'), tools.write(cwd, 'first.txt', '1\n')]),
    turn([tools.bash('touch begun.txt; sleep 300')]),
    turn([tools.write(cwd, 'second.txt', '2\n')]),
    turn([says('all done')]),
  ]);

/** The behaviours of the general contract, as scripts. */
async function modelWorld(harness: ModelHarness): Promise<ExecutorWorld> {
  const api = await harness.api.start(conversation([]), [key]);
  const { tools } = harness;
  const scripts: Readonly<Record<Behaviour, (cwd: string) => Script>> = {
    finishes: (cwd) => conversation([turn([tools.write(cwd, 'b.txt', 'b\n')]), turn([says('all done')])]),
    fails: () => always(badRequest),
    goesOnForEver: () => forEver(harness),
    fallsSilent: (cwd) => (call) =>
      call.turnsSoFar === 0 ? turn([tools.write(cwd, 'b.txt', 'b\n')]) : stalledStream(),
    usesTools: () => conversation([turn([tools.bash(usesTestShell)]), turn([says('all done')])]),
    startsAnother: () => conversation([turn([tools.bash(`${inNewSession} sh -c "touch up.txt; sleep 300" & wait`)])]),
    isInterrupted: (cwd) => interruptedScript(harness, cwd),
  };
  return {
    executor: (behaviour) => {
      const executor = harness.make(api.url, key);
      return {
        name: executor.name,
        sessionFormat: executor.sessionFormat,
        checkUsability: () => executor.checkUsability(),
        run: (context, onEvent) => {
          api.script = scripts[behaviour](context.cwd);
          return executor.run(context, onEvent);
        },
      };
    },
    close: () => api.close(),
  };
}
