// @module-tag slow
// @module-tag ci

import { spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
/** The oracle's table with the real runners. Each must end as its model does, or the generated changes would prove nothing. */
import { homedir, tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { isLongRun, needsToolchain } from '../../../support/vitest/long-run.ts';
import { projectRoot } from '../../../support/vitest/tags.ts';
import { useRepository } from '../../run/repository.ts';
import { kinds } from './kinds.ts';
import { appliesTo, commandOf, judgeModel, writeRepository } from './model.ts';
import { findFault, toOutcome } from './outcome.ts';
import { runners } from './runners.ts';

const PATH = [join(projectRoot, 'node_modules/.bin'), process.env.PATH, process.env.TOOLCHAINS]
  .filter(Boolean)
  .join(delimiter);
const caches = join(tmpdir(), `issue-mesh-runner-caches-${process.getuid?.()}`);
const rustup = process.env.RUSTUP_HOME ?? join(homedir(), '.rustup');

const repository = useRepository({ hasGit: true });

// Each test has a home of its own, in which Go would compile its standard library again, and rustup would find no toolchain.
beforeEach(() => {
  vi.stubEnv('PATH', PATH);
  symlinkSync(rustup, join(repository.folder.path, '.rustup'));
  for (const name of ['.cache', '.m2']) {
    mkdirSync(join(caches, name), { recursive: true });
    symlinkSync(join(caches, name), join(repository.folder.path, name));
  }
});

/** By runner, the kinds that `.ci/run` takes. */
const sample: Readonly<Record<string, RegExp>> = {
  'node --test': /generated|skipped group|2020|^adds a function and its tests$/,
  Vitest: /does not load, behind a pipe/,
  unittest: /group/,
  pytest: /^has only a deselected/,
  Go: /skipped group/,
};

describe.each(runners.filter(({ name }) => isLongRun || name in sample))('$name', (runner) => {
  const rows = kinds.filter((kind) => appliesTo(kind, runner) && (isLongRun || sample[runner.name]?.test(kind.name)));
  const isInstalled = spawnSync('sh', ['-c', runner.probe], { env: { ...process.env, PATH } }).status === 0;

  test.for(rows.map((kind) => [kind.name, kind] as const))('a change that %s', async ([, kind], { skip }) => {
    skip(!isInstalled, needsToolchain(runner.name));
    const { files, change } = writeRepository([kind], runner);
    const checks = JSON.stringify({ jobs: { test: { steps: [{ run: commandOf([kind], runner) }] } } });
    const verdict = await repository.verify({ ...files, '.peer/checks.yml': checks }, change);
    const outcome = toOutcome(verdict);
    expect(findFault([kind], runner, outcome), verdict.text ?? '').toBeNull();
    expect(outcome, verdict.text ?? '').toEqual(await judgeModel([kind], runner));
  });
});
