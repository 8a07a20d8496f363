import { expect, it } from 'vitest';
import { agentRegistry } from '../../../src/agents/executors/registry.ts';
import { loginHints } from '../../../src/base/agents/profiles.ts';
import { mergeEnvironmentFile, parseVariableNames } from '../../../src/cli/service/environment.ts';
import { CredentialKinds } from '../../../src/protocol/causes.ts';

it.each(Object.entries(agentRegistry))('%s has one name in all parts of its descriptor', (name, descriptor) => {
  expect(descriptor.name).toBe(name);
  expect(descriptor.createExecutor({ command: 'true', env: {} })).toMatchObject({ name });
  expect(descriptor.conversations?.executor).toBe(descriptor.cli && name);
});

it('has a hint for each kind of login that another PC can report as rejected', () => {
  expect([...loginHints.keys()].toSorted()).toEqual(CredentialKinds.toSorted());
});

it('lets a service keep the workspace that an API key needs', () => {
  const env = { ANTHROPIC_API_KEY: 'key', ANTHROPIC_WORKSPACE_ID: 'wrkspc_1' };
  expect(parseVariableNames(mergeEnvironmentFile('', env))).toEqual(Object.keys(env));
});
