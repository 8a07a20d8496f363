import { chmodSync, copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { findCommandProblem } from '../../src/daemon/startup/validate-command.ts';
import { CliWorld } from '../cli/world.ts';
import { git } from '../support/git/repository.ts';

let world: CliWorld;
beforeEach(() => {
  world = new CliWorld();
  for (const name of ['agent.sh', 'plain.txt']) writeFileSync(join(world.folder, name), '#!/bin/sh\n');
  writeFileSync(join(world.folder, 'windows.sh'), '#!/bin/sh\r\necho hello\r\n');
  writeFileSync(join(world.folder, 'old.py'), '#!/usr/bin/env no-such-python\n');
  writeFileSync(join(world.folder, 'old.rb'), '#!/no/such/ruby -w\n');
  for (const name of ['agent.sh', 'windows.sh', 'old.py', 'old.rb']) chmodSync(join(world.folder, name), 0o755);
});
afterEach(() => world[Symbol.dispose]());

const trouble = (command: string) =>
  findCommandProblem({ command: command.replace('HERE', world.folder) }, world.folder);

describe('a command', () => {
  it.each([
    'sh -c x',
    '/bin/sh x',
    'HERE/agent.sh --fast',
    'echo hello > a.txt',
    'cd web && no-such-program',
    'if true; then no-such-program; fi',
    'KEY=value no-such-program',
    '"no such program" x',
    '$AGENT x',
    '(no-such-program)',
    '{ no-such-program; }',
    '! no-such-program',
    'true; no-such-program',
    'scripts/in-the-repository.sh',
    './in-the-repository.sh',
    'sh HERE/agent.sh --fast',
    'node in-the-repository.js',
    'echo agent.sh',
  ])('is accepted if its program exists or cannot be checked: %s', async (command) => {
    expect(await trouble(command)).toBeNull();
  });

  it.each([
    ['no-such-program --fast', /^program no-such-program not found on the PATH: check the command/],
    ['  no-such-program|cat', /program no-such-program not found on/],
    ['/no/such/program x', /^program \/no\/such\/program not found: check/],
    ['/home/jörg/日本/agent.sh', /^program \/home\/jörg\/日本\/agent\.sh not found: check/],
    ['~/no-such-program', /^program \/\S+\/no-such-program not found: check/],
    ['HERE/plain.txt', /plain\.txt is not executable: run `chmod \+x \/.*plain\.txt`$/],
    ['HERE', /^program \S+ not found/],
    ['HERE/windows.sh', /windows\.sh has Windows line ends \(CRLF\).*: save it with Unix line ends/],
    ['sh HERE/windows.sh', /windows\.sh has Windows line ends/],
    ['HERE/old.py', /old\.py needs no-such-python, which is not installed: install it, or correct the first line/],
    ['HERE/old.rb', /old\.rb needs \/no\/such\/ruby, which/],
    ['sh /no/such/script.sh', /^file \/no\/such\/script\.sh not found: check the command$/],
    [
      'node --no-warnings old.py',
      /^old\.py is relative to each task's clone, not to this folder: give the absolute path/,
    ],
    [
      './agent.sh',
      /^\.\/agent\.sh is relative to each task's clone, not to this folder: give the absolute path, \/.*agent\.sh$/,
    ],
  ])('is rejected with the fix: %s', async (command, message) => {
    expect(await trouble(command)).toMatch(message);
  });
});

describe('a script of the repository in the current folder', () => {
  it('is accepted only if it is tracked, and only by its path from the root of the repository', async () => {
    const [script, scripts] = [join(world.folder, 'agent.sh'), join(world.folder, 'scripts')];
    mkdirSync(scripts);
    copyFileSync(script, join(scripts, 'agent.sh'));
    git(world.folder, 'init', '--quiet');
    const notHere = /is relative to each task's clone/;
    expect(await trouble('./scripts/agent.sh')).toMatch(notHere);
    git(world.folder, 'add', 'scripts');
    expect(await trouble('./scripts/agent.sh --fast')).toBeNull();
    expect(await trouble('scripts/agent.sh')).toBeNull();
    expect(await trouble('./agent.sh')).toMatch(notHere);
    expect(await findCommandProblem({ command: './agent.sh' }, scripts)).toMatch(notHere);
  });
});

it('a command is not checked if another executor is requested', async () => {
  expect(await findCommandProblem({ executors: ['anthropic'], command: 'no-such-program' }, world.folder)).toBeNull();
  expect(await findCommandProblem({}, world.folder)).toBeNull();
});

it('`peer doctor` reports a missing program that config.json names', async () => {
  mkdirSync(world.home);
  writeFileSync(join(world.home, 'config.json'), '{"command":"no-such-program"}');
  expect(await world.run(['doctor'])).toBe(1);
  expect(world.stdout.join('\n')).toMatch(
    /^BAD +agent +\S+config\.json:1: "command": program no-such-program not found/m,
  );
});
