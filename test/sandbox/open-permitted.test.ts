import { expect, test } from 'vitest';
import { requireGrantable } from '../../src/sandbox/open-permitted.ts';
import { permissionsOf } from '../../src/sandbox/permissions.ts';
import { noSandboxFactory } from '../../src/sandbox/sandbox.ts';

test('only sandbox-runtime refuses devices', () => {
  const runtime = { ...noSandboxFactory, name: 'sandbox-runtime' };
  const withGpu = permissionsOf({ allowDevices: ['gpu'] });
  expect(() => requireGrantable(runtime, withGpu)).toThrow('"allowDevices" needs Linux with bubblewrap');
  expect(() => requireGrantable(runtime, permissionsOf({}))).not.toThrow();
  expect(() => requireGrantable(noSandboxFactory, withGpu)).not.toThrow();
  expect(() => requireGrantable({ ...runtime, name: 'bubblewrap', isInPlace: false }, withGpu)).not.toThrow();
});
