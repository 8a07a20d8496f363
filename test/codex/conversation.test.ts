import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, inject, test } from 'vitest';
import { plainPromptOf, taskFor } from '../agents/support.ts';
import { write } from '../cli/work/desk.ts';
import { useBench } from '../contracts/executor.ts';
import { personAt } from '../contracts/own-conversation.ts';
import { codexTools } from '../support/agents/codex-tools.ts';
import { conversation, says, turn } from '../support/messages-api/script.ts';
import { ResponsesApi } from '../support/responses-api/server.ts';
import { environment, keyOf, realCodex, versions } from './support.ts';

const done = turn([says('Done.')]);

describe.each(versions)("a person's conversation with Codex %s", (version) => {
  const bench = useBench();
  const person = (name: string, url: string) => {
    const one = personAt(bench, name, inject('codexPaths')[version] ?? '', {
      HTTPS_PROXY: environment.HTTPS_PROXY ?? '',
      OWN_KEY: 'a key',
    });
    const provider = `[model_providers.own]\nname = "own"\nbase_url = "${url}"\nwire_api = "responses"\nenv_key = "OWN_KEY"\n`;
    write(one.home, { '.codex/config.toml': `model = "usual"\nmodel_provider = "own"\n${provider}` });
    return one;
  };
  const lastCallOf = ({ calls }: ResponsesApi) => ({
    model: calls.at(-1)?.model,
    text: JSON.stringify(calls.at(-1)?.body),
  });

  test("goes on as a fork with its model and the mesh's rights, and comes back with the person's rights", async () => {
    const touch = (name: string) => turn([codexTools.bash(`touch ${name}`)]);
    await using api = await new ResponsesApi(
      conversation([done, done, touch('mesh'), done, touch('back'), done]),
    ).start();
    const ann = person('ann', api.url);
    const first = /"thread_id":"([^"]+)/.exec(await ann.talk('exec', '--json', 'Remember marigold.'))?.[1] ?? '';
    await ann.talk('exec', '--model', 'big', 'fork', first, 'Remember tulip.');
    await ann.handOver();

    const changes = { followUp: plainPromptOf(taskFor('/r')), specialist: { prompt: 'Never deploy.' } };
    const outcome = await bench.run(realCodex(version, { baseUrl: api.url, key: keyOf('a key') }), changes);
    expect([outcome.type, bench.read('mesh')]).toEqual(['finished', '']);
    expect(lastCallOf(api)).toEqual({
      model: 'big',
      text: expect.stringMatching(/marigold.*tulip.*Never deploy.*Do not push/),
    });

    await ann.talk('exec', ...(await ann.takeBack('codex')), 'Back again.');
    expect(lastCallOf(api)).toEqual({
      model: 'big',
      text: expect.stringMatching(/marigold.*tulip.*touch mesh.*Back again/),
    });
    expect(lastCallOf(api).text).not.toMatch(/Do not push|Never deploy/);
    // A folder that the person has not trusted is read-only for their Codex.
    expect(existsSync(join(ann.home, 'widgets', 'back'))).toBe(false);
  });

  test("gets the mesh's rights also if the release before has stored it with the person's", async () => {
    await using api = await new ResponsesApi(conversation([done, turn([codexTools.bash('touch mesh')]), done])).start();
    const ann = person('ann', api.url);
    await ann.talk('exec', 'Remember marigold.');
    const [path = ''] = globSync('sessions/**/*.jsonl', { cwd: join(ann.home, '.codex') });
    const transcript = readFileSync(join(ann.home, '.codex', path), 'utf8');
    write(bench.sessionDir, { [path]: transcript.replaceAll(/"model_provider(?:_id)?":"own",/g, '') });
    await bench.run(realCodex(version, { baseUrl: api.url, key: keyOf('a key') }), { followUp: 'Go on.' });
    expect(bench.read('mesh')).toBe('');
    expect(lastCallOf(api).text).toContain('marigold');
  });
});
