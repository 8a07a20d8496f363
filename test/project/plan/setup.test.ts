import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import {
  type ProjectState,
  planCleaning,
  planSaves,
  planSetup,
  planWarmUp,
  type SaveFacts,
  type Stage,
  type WorkingCopyFacts,
} from '../../../src/project/plan/setup.ts';

const cases = parse(readFileSync(new URL('setup-cases.yml', import.meta.url), 'utf8'));
const casesOf = <Facts>(name: string) => Object.entries<{ given: Partial<Facts>; expected: unknown }>(cases[name]);

test.each(casesOf<WorkingCopyFacts>('cleaning'))('%s', (_, { given, expected }) => {
  const defaults: WorkingCopyFacts = {
    purpose: 'checks',
    isTrusted: true,
    canClean: true,
    hasLostFiles: false,
    installs: {},
  };
  expect(planCleaning({ ...defaults, ...given })).toEqual(expected);
});

interface StepFacts extends Pick<WorkingCopyFacts, 'purpose'> {
  readonly goal: Stage;
  readonly projects: Readonly<Record<string, Partial<ProjectState>>>;
}

test.each(casesOf<StepFacts>('steps'))('%s', (_, { given, expected }) => {
  const { projects = {}, goal = 'ready', purpose = 'checks' } = given;
  const defaults = { stage: 'missing', origin: 'restored', isCompiling: false, hasOwnScripts: false } as const;
  const states = Object.entries(projects).map(([id, state]) => ({ id, ...defaults, ...state }));
  expect(planSetup(states, goal, purpose).map(({ type, projectId }) => `${type} ${projectId}`)).toEqual(expected);
});

test.each(casesOf<SaveFacts>('saves'))('%s', (_, { given, expected }) => {
  const defaults: SaveFacts = {
    purpose: 'checks',
    failures: [],
    packages: 'restored',
    hasRunCommands: false,
    hasNewBrowsers: false,
    isBaseBuilt: true,
    behindCount: 0,
    maxBehindCount: 0,
  };
  expect(planSaves({ ...defaults, ...given })).toEqual(expected);
});

test.each([
  ['before-clone', {}, 'agent'],
  ['before-clone', { isNewWorkOnTip: true, isInPlace: true }, null],
  ['before-check', {}, null],
  ['before-check', { isInPlace: true, hasUserSetup: true }, 'checks'],
  ['beside-agent', { isInPlace: true }, 'checks'],
  ['beside-agent', { isInPlace: true, hasUserSetup: true }, null],
] as const)('%s, with %o, the warm checkout is advanced for: %s', (moment, facts, purpose) => {
  expect(planWarmUp(moment, { isNewWorkOnTip: false, isInPlace: false, hasUserSetup: false, ...facts })).toBe(purpose);
});
