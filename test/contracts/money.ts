import { expect, test } from 'vitest';
import type { CostsJson } from '../../src/view/costs.ts';
import { writeFiles } from '../agents/specialists/files.ts';
import { useFolder } from '../agents/support.ts';
import { Scene } from '../e2e/support.ts';
import type { ApiKind } from '../support/agents/scripted-api.ts';
import type { Env } from '../support/cli.ts';
import { says, turn } from '../support/messages-api/script.ts';
import type { ToolSpelling } from './model-executor.ts';

export const billedKey = 'sk-ant-api03-that-is-billed';

/** One way to log in, as a person sets it up. */
export interface BilledLogin {
  readonly env?: Env;
  /** The settings in `config.json`. */
  readonly config?: Readonly<Record<string, unknown>>;
  /** By their paths in the person's home. */
  readonly files?: Readonly<Record<string, string>>;
  /** What each call must carry. */
  readonly headers?: Readonly<Record<string, string>>;
}

interface Subject {
  readonly args: readonly string[];
  readonly api: ApiKind;
  readonly tools: Pick<ToolSpelling, 'bash'>;
  /** Its output costs $10 for a million tokens. */
  readonly model: string;
  readonly logins: Readonly<Record<string, (apiUrl: string) => BilledLogin>>;
}

const [callUsd, budgetUsd] = [0.2, 0.5];

/** What the API has billed is what `peer cost` and `peer status` show, and the budget is passed by less than one call. */
export function moneyContract(agent: string, { args, api: kind, tools, model, logins }: Subject): void {
  const home = useFolder();
  test.each(Object.entries(logins))(`${agent} with %s is counted, and keeps to its budget`, async (_, login) => {
    const [dear, free] = [{ usage: { input: 0, output: 20_000 } }, { usage: { input: 0, output: 0 } }];
    await using api = await kind.start(
      (call) =>
        call.tools.length === 0 ? turn([says('ok')], free) : turn([tools.bash(`echo ${call.turnsSoFar}`)], dear),
      [billedKey],
    );
    const { env, config = {}, files = {}, headers = {} } = login(api.url);
    writeFiles(home.path, files);
    await using scene = await Scene.start([{ name: 'alpha', config, env: { ...env, HOME: home.path } }], args);
    const alpha = scene.peer('alpha');
    const wanted = ['--prompt', 'Go on for ever.', '--repo', 'acme/widgets', '--model', model];
    const { id } = await alpha.json<{ id: string }>(['submit', ...wanted, '--budget-usd', String(budgetUsd)]);
    const task = await scene.task('alpha', id, 'its end', ({ state }) => state === 'failed');

    const calls = api.calls.filter((call) => call.tools.length > 0);
    expect(task.reason).toContain('budget');
    expect(calls).toHaveLength(Math.ceil(budgetUsd / callUsd));
    for (const call of calls) expect(call.headers).toMatchObject(headers);
    const costUsd = expect.closeTo(calls.length * callUsd, 6);
    expect((await alpha.json<CostsJson>(['cost'])).costs).toMatchObject([{ peer: alpha.id, agent, costUsd }]);
    expect((await scene.status('alpha')).spend).toMatchObject({ hereUsd: costUsd, meshUsd: costUsd });
    expect((await alpha.cli(['task', id])).stdout).toMatch(new RegExp(`^model +\\S*${model}$`, 'm'));
  });
}
