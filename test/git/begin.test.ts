import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { initPublishRepository } from '../../src/git/commit/import.ts';
import type { CommitId } from '../../src/protocol/values/ids.ts';
import { person, useFolder } from '../agents/support.ts';

const folder = useFolder();
const base = 'a'.repeat(40) as CommitId;

test('work can be packed also if an older version has made the mirror with git 3', async () => {
  const [mirrorDir, publishDir] = [join(folder.path, 'mirror'), join(folder.path, 'publish.git')];
  mkdirSync(mirrorDir);
  writeFileSync(join(mirrorDir, 'HEAD'), 'ref: refs/heads/.invalid\n');
  const config = '[extensions]\n\trefstorage = reftable\n[core]\n\trepositoryformatversion = 1\n\tbare = true\n';
  writeFileSync(join(mirrorDir, 'config'), config);
  await initPublishRepository({ base, mirrorDir, publishDir });
  expect(readFileSync(join(publishDir, 'config'), 'utf8')).not.toContain('reftable');
  expect(person(publishDir, 'rev-parse', '--is-bare-repository')).toBe('true');
});
