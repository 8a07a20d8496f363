import { expect, test } from 'vitest';
import { matchPullTrigger } from '../../../../src/forge/github/checks/pull-trigger.ts';

const paths = ['docs/guide.md', 'README.md'];

test.each([
  'on: pull_request',
  'on: [push, pull_request]',
  'on:\n  pull_request:\n',
  'on: { pull_request: { types: [opened, synchronize, labeled], branches: [main, "release/**"] } }',
  'on: { pull_request: { branches-ignore: [wip] } }',
  'on: { pull_request: { paths: ["**.md", "!README.md"] } }',
  'on: { pull_request: { paths-ignore: ["docs/**"] } }',
])('%j certainly runs', (text) => {
  expect(matchPullTrigger(text, 'main', paths)).toBe('runs');
});

test.each([
  '',
  'on: [',
  'on: push',
  'on: pull_request_target',
  'on: { push: { branches: [main] } }',
  'on: { pull_request: { types: [labeled] } }',
  'on: { pull_request: { types: [opened] } }',
  'on: { pull_request: { branches: [develop] } }',
  'on: { pull_request: { branches-ignore: [main] } }',
  'on: { pull_request: { paths: ["src/**"] } }',
  'on: { pull_request: { paths-ignore: ["**.md"] } }',
  'on: { pull_request: { paths-ignore: ["**.md", "!README.md"] } }',
  'on: { pull_request: { paths: ["**"], paths-ignore: [x] } }',
  'on: { pull_request: { paths: ["[docs"] } }',
  'on: { pull_request: { paths: ["*d*o*c*s*/*"] } }',
  'on: { pull_request: { paths: { docs: true } } }',
  'on: { pull_request: { newer-filter: [x] } }',
])('%j may not run', (text) => {
  expect(matchPullTrigger(text, 'main', paths)).toBe('may-not-run');
});
