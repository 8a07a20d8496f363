import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

const testOf = (word: string): string => `
const greeting = require("node:fs").readFileSync("greeting.txt", "utf8");
require("node:test")("says ${word}", () => require("node:assert").match(greeting, /${word}/));`;

/** It fixes the greeting and adds a test, then breaks the greeting, and then repairs it. */
const agent = `
case "$(cat greeting.txt)" in
  helo) echo hello > greeting.txt; echo '${testOf('hello')}' > hello.test.js ;;
  hello) echo hey > greeting.txt ;;
  hey) echo 'hello there' > greeting.txt ;;
esac`;

it.skipIf(whyNotReleased !== null)(
  whyNotReleased ??
    "release 192c3951's proof and held pull request go on after an update, whatever it has remembered about checks",
  async () => {
    const start = { name: 'alpha', program: releasedProgram('192c3951'), config: { maxFixes: 0 } };
    await using scene = await Scene.start([start], agent);
    const alpha = scene.peer('alpha');
    scene.push('main', 'package.json', JSON.stringify({ scripts: { test: 'node --test' } }));
    scene.push('main', 'he.test.js', testOf('he'));
    await alpha.json(['watch', '--repo', slug]);
    const pull = () => scene.github.pulls()[0];
    const ask = async (words: string) =>
      alpha.done((await alpha.json<{ id: string }>(['answer', `${pull()?.number}`, words])).id);

    const proven = await alpha.done(await scene.submit('alpha'));
    expect(proven.result).toMatchObject({ verified: true, proof: 'fails-without' });
    expect(pull()?.draft).toBe(false);
    const held = await ask('Make it shorter.');
    expect(held.result).toMatchObject({ verified: false, checks: [{ result: 'failed' }] });
    expect(pull()?.draft).toBe(true);
    const [name = ''] = readdirSync(join(alpha.home, 'checks'));
    const memoryFile = join(alpha.home, 'checks', name);
    const remembered = Object.entries<object>(JSON.parse(readFileSync(memoryFile, 'utf8')).checks);
    expect(remembered).toMatchObject([[expect.any(String), { hasPassed: true, tests: { passed: 1 } }]]);

    await alpha.update();
    for (const { id, attempts, result } of [proven, held]) {
      // The pull request's other fields come from the latest poll.
      const stored = { attempts, result: { ...result, pullRequest: { number: pull()?.number } } };
      expect(await alpha.task(id)).toMatchObject(stored);
    }
    await alpha.taskWhere(held.id, 'it has polled', ({ result }) => result?.pullRequest?.head === held.result?.commit);
    expect(pull()?.draft).toBe(true);

    const repaired = await ask('Make the tests pass.');
    expect(repaired.result).toMatchObject({ verified: true, checks: [{ result: 'passed', tests: 2 }] });
    await waitFor('the hold has ended', () => pull()?.draft === false, pull);
    const comments = scene.github.comments(pull()?.number ?? 0);
    expect(comments.filter(({ body }) => body.includes('advises against merging'))).toHaveLength(1);
    expect(scene.github.pulls()).toHaveLength(1);
    expect(scene.github.violations()).toEqual([]);
  },
);
