import { expect, test } from 'vitest';
import { toShellOfAgent } from '../../../src/agents/testing/agent-setup/hints.ts';
import { noSandbox } from '../../../src/sandbox/sandbox.ts';

test.each([
  [false, { DATABASE_URL: 'postgres://localhost' }, undefined],
  [false, {}, 'sh agent.sh'],
  [true, {}, 'python3 agent.py'],
  [true, { AWS_REGION: 'eu-west-1' }, undefined],
])(
  'it is %s that a command begins with the activation file for %j and the agent %s',
  (expected, variables, command) => {
    const shell = { variables, serviceNames: [], pathDirs: ['/code/.venv/bin'] };
    const activation = { file: '/env.sh', shell };
    const ofAgent = toShellOfAgent({ sandbox: noSandbox, activation, variables }, command);
    expect(ofAgent.activation).toEqual(expected ? activation : null);
  },
);
