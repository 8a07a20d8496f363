import { rmSync } from 'node:fs';
import { describe, expect, inject, test } from 'vitest';
import { plainPromptOf, taskFor } from '../agents/support.ts';
import { useBench } from '../contracts/executor.ts';
import { personAt } from '../contracts/own-conversation.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import type { Call } from '../support/messages-api/call.ts';
import { conversation, says, turn, uses } from '../support/messages-api/script.ts';
import { MessagesApi } from '../support/messages-api/server.ts';
import { realExecutor, versions } from './support.ts';

const done = turn([says('Done.')]);
const key = 'sk-ant-of-ann';

/** The files that the model has been told about. */
const planIn = ({ body }: Call): string =>
  /\/[^\s"`]*\/(?:plans|tool-results)\/[\w-]+\.md/.exec(JSON.stringify(body))?.[0] ?? '';
const resultIn = ({ body }: Call): string => /saved to: (\S+\.txt)/.exec(JSON.stringify(body))?.[1] ?? '';

describe.each(versions)("a person's conversation with Claude Code %s", (version) => {
  const bench = useBench();

  test("keeps its model, plan and long tool results on every PC, and loses the mesh's rules", async () => {
    await using api = await new MessagesApi((call) => {
      const readBoth = turn([claudeTools.bash(`echo "seen: $(tail -n 1 ${resultIn(call)}) $(cat ${planIn(call)})"`)]);
      const writePlan = turn([uses('Write', { file_path: planIn(call), content: 'first the lexer' })]);
      const turns = [turn([claudeTools.bash('seq 1 40000')]), done, writePlan, done, readBoth, done, readBoth, done];
      return conversation(turns)(call);
    }).start();
    const program = inject('claudePaths')[version] ?? '';
    const env = { ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: key, CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1' };
    const lastCall = () => api.calls.findLast(({ tools }) => tools.length > 0);
    const timesSeen = () => JSON.stringify(lastCall()?.messages).split('seen: 40000 first the lexer').length - 1;

    const laptop = personAt(bench, 'laptop', program, env);
    await laptop.talk('-p', 'Count.', '--model', 'opus', '--allowedTools', 'Bash');
    await laptop.talk('-p', 'Plan.', '--continue', '--model', 'opus', '--permission-mode', 'plan');
    const model = lastCall()?.model;
    await laptop.handOver();
    rmSync(laptop.home, { recursive: true });

    const executor = realExecutor(api.url, { ANTHROPIC_API_KEY: key }, program);
    const changes = { followUp: plainPromptOf(taskFor('/r')), specialist: { model: 'haiku' } };
    expect(await bench.run(executor, changes)).toMatchObject({ type: 'finished' });
    expect([lastCall()?.model, timesSeen()]).toEqual([model, 1]);
    expect(JSON.stringify(lastCall()?.body)).toContain('Do not push');

    const desktop = personAt(bench, 'desktop', program, env);
    const resume = await desktop.takeBack('claude-code');
    rmSync(bench.sessionDir, { recursive: true });
    await desktop.talk('-p', 'Back again.', ...resume, '--allowedTools', 'Bash');
    expect([lastCall()?.model, timesSeen()]).toEqual([model, 2]);
    expect(JSON.stringify(lastCall()?.body)).not.toContain('Do not push');
  });
});
