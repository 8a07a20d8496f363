import { expect, test } from 'vitest';
import { findUnfixableCause } from '../../src/forge/checks/unfixable-checks.ts';

const check = { name: 'ci', url: null, state: 'failed', jobId: null, annotatedRunId: null, outputText: '' } as const;
const upload = '##[error]Failed to CreateArtifact: Artifact storage quota has been hit.';
const tests = '##[error]Process completed with exit code 1.';

test.each([
  ['an upload without storage', 'quota', { log: upload }],
  ['a status of Vercel', 'quota', { outputText: 'Deployment rate limited — retry in 24 hours.' }],
  ['tests that fail before the upload', null, { log: `${tests}\n${upload}` }],
  ['tests that fail after the upload', null, { log: upload, hasLaterFailure: true }],
  ['a test about quotas', null, { log: '##[error]AssertionError: expected "Deployment rate limited"' }],
  ['a failed deployment', null, { outputText: 'Deployment has failed' }],
])('the unfixable cause of %s is %s', (_, cause, details) => {
  expect(findUnfixableCause({ ...check, step: null, log: null, annotations: [], ...details })).toBe(cause);
});
