import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { RepositoryAccess } from '../../src/agents/context/access.ts';
import { folderId } from '../../src/git/folder-id.ts';
import type { Cause } from '../../src/protocol/causes.ts';
import type { HostId } from '../../src/protocol/values/ids.ts';

describe.skipIf(folderId('/') === null)('the folder of a task that another peer submitted', () => {
  let root = '';

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'folder-'));
    for (const name of ['one', 'other']) mkdirSync(join(root, name));
  });

  afterEach(() => rmSync(root, { recursive: true }));

  const noAccess = (path: string, folder: string | null): Cause | null => {
    const forge = { remote: () => ({ url: path, authorization: null }) } as never;
    const access = new RepositoryAccess('me' as HostId, () => forge, { has: () => false } as never);
    return access.fitness({ type: 'path', path, host: 'asked' as HostId, ...(folder !== null && { folder }) }).noAccess;
  };

  it('is accepted by a peer that sees the same folder, but not by a PC with another folder at that path', () => {
    const path = join(root, 'one');
    expect(noAccess(path, folderId(path))).toBeNull();
    expect(noAccess(path, folderId(join(root, 'other')))).toEqual({ code: 'other-pc' });
    expect(noAccess(path, null)).toEqual({ code: 'other-pc' });
  });

  it('has the same id by whatever path it is reached', () => {
    symlinkSync(join(root, 'one'), join(root, 'link'));
    expect(folderId(join(root, 'link'))).toBe(folderId(join(root, 'one')));
    expect(folderId(join(root, 'missing'))).toBeNull();
  });
});
