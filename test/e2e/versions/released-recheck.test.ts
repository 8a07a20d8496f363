import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { isRecheck } from '../../../src/protocol/values/task-key.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

const test = 'require("node:test")("greets", () => require("node:fs").readFileSync("greeting.txt"));';
/** The peer finds out once, and remembers, that `prepare.sh` cannot work and that `lint` fails on main too. */
const workflow = `on: pull_request
jobs:
  test: { runs-on: ubuntu-latest, steps: [{ run: sh prepare.sh }, { run: npm test }] }
  lint: { runs-on: ubuntu-latest, steps: [{ run: sh lint.sh }] }
`;

/** It describes its change with a picture. Later it adds to that description. */
const agent = String.raw`
cd "$PEER_OUTPUT_DIR"
if [ -f pull-request.md ]; then test -f page.png && echo 'It is loud now.' >> pull-request.md
else printf '\211PNG\r\n\032\n\0\0\0\rIHDR\0\0\0\001\0\0\0\001page' > page.png; printf '# Greet well\n\n![Page](page.png)\n' > pull-request.md; fi
cd "$OLDPWD"; echo hello >> greeting.txt`;

it.skipIf(whyNotReleased !== null)(
  whyNotReleased ?? "release 2f178904's recheck, description with a picture and findings all go on after an update",
  async () => {
    await using scene = await Scene.start([{ name: 'alpha', program: releasedProgram('2f178904') }], agent);
    const alpha = scene.peer('alpha');
    scene.push('main', 'package.json', JSON.stringify({ scripts: { test: 'node --test' } }));
    scene.push('main', 'greeting.test.js', test);
    scene.push('main', 'prepare.sh', 'no-such-program');
    scene.push('main', 'lint.sh', 'echo "greeting.txt:1: too short"; exit 1');
    scene.push('main', '.github/workflows/ci.yml', workflow);
    const pull = () => scene.github.pulls()[0] ?? expect.unreachable();
    const picturesIn = (body: string | null) => body?.match(/!\[Page\]\(\S+\)/g);
    const rechecks = async () => (await alpha.status()).tasks.filter(isRecheck);
    const costs = async () => (await alpha.json<{ costs: readonly object[] }>(['cost'])).costs;

    const first = await alpha.done(await scene.submit('alpha'));
    expect(first.result).toMatchObject({ verified: true });
    const pictures = picturesIn(pull().body);
    expect(pictures).toEqual([expect.stringContaining('/user-attachments/')]);
    // A person's push gets a recheck.
    const head = scene.push(pull().head, 'notes.txt', 'Mine.\n');
    await alpha.json(['watch', '--repo', slug]);
    const recheck = await waitFor('the recheck', async () => (await rechecks()).find(({ result }) => result), rechecks);
    expect(recheck.result).toMatchObject({ verified: true, commit: head });
    await waitFor('its verdict', () => pull().body?.includes(`verdict ${head} passed`), pull);
    const [memory = ''] = readdirSync(join(alpha.home, 'checks'));
    const { findings } = JSON.parse(readFileSync(join(alpha.home, 'checks', memory), 'utf8'));
    expect(Object.values(findings)).toMatchObject([{ droppedSteps: expect.any(Object) }]);
    const [costsBefore, { body }] = [await costs(), pull()];

    await alpha.update();
    for (const { id, attempts, result } of [first, recheck]) {
      // The pull request's other fields come from the latest poll.
      const stored = { attempts, result: { ...result, pullRequest: { number: pull().number } } };
      expect(await alpha.task(id)).toMatchObject(stored);
    }
    expect(await costs()).toEqual(costsBefore);
    await alpha.taskWhere(first.id, 'it has polled', ({ result }) => result?.pullRequest?.head === head);
    expect(await rechecks()).toHaveLength(1);
    expect(pull().body).toContain(`verdict ${head} passed`);
    expect(picturesIn(pull().body)).toEqual(picturesIn(body));

    const { id } = await alpha.json<{ id: string }>(['answer', `${pull().number}`, 'Make it loud.']);
    const { result } = await alpha.done(id);
    expect(result).toMatchObject({ verified: true });
    expect(result?.checks?.map((check) => check.result).toSorted()).toEqual(
      first.result?.checks?.map((check) => check.result).toSorted(),
    );
    expect(pull()).toMatchObject({ title: 'Greet well', body: expect.stringContaining('It is loud now.') });
    expect(picturesIn(pull().body)).toEqual(pictures);
    expect(scene.github.pulls()).toHaveLength(1);
    expect(scene.github.violations()).toEqual([]);
  },
);
