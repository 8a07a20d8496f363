import { join } from 'node:path';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { checkSnapPrograms } from '../../src/daemon/checks/snap-programs.ts';
import { findPcProgram } from '../../src/project/run/tools/pc-programs.ts';
import { findTools } from '../../src/sandbox/files/tools.ts';
import { useFolder } from '../agents/support.ts';
import { standIn } from '../support/system/stand-in.ts';

const folder = useFolder();

describe('a program from snap', () => {
  const request = { name: 'node', range: '>=20', pin: null, version: '>=20', declaredIn: '.nvmrc' } as const;
  let [snapBin, ownBin] = ['', ''];

  beforeEach(() => {
    [snapBin, ownBin] = [join(folder.path, 'snap', 'bin'), join(folder.path, 'bin')];
    standIn(snapBin, 'node', 'echo v24.1.0');
    standIn(ownBin, 'other', '');
    vi.stubEnv('HOME', folder.path);
    vi.stubEnv('PATH', `${snapBin}:${ownBin}`);
    return () => vi.unstubAllEnvs();
  });

  it('is missing in a sandbox, and the doctor says why', async () => {
    expect(await findPcProgram(request, true)).toBeNull();
    expect((await findTools(process.env, join(folder.path, 'home'))).variables.PATH).toBe(ownBin);
    expect(await checkSnapPrograms(process.env.PATH)).toEqual([
      { state: 'warning', detail: expect.stringMatching(/snap cannot run in the sandbox, so tasks lack node:/) },
    ]);
  });

  it('is used without a sandbox', async () => {
    expect(await findPcProgram(request, false)).toMatchObject({ version: '24.1.0', fits: true });
  });

  it('gives way to another copy, without a warning', async () => {
    standIn(ownBin, 'node', 'echo v22.1.0');
    expect(await findPcProgram(request, true)).toMatchObject({ version: '22.1.0', fits: true });
    expect(await checkSnapPrograms(process.env.PATH)).toEqual([]);
  });
});
