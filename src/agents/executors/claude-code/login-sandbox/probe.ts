import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { createTempFolder } from '../../../../base/files/temp-folder.ts';
import { parseJsonAs } from '../../../../base/parse-json.ts';
import { run } from '../../../../base/processes/run.ts';
import { offlineEnv } from '../../cli/probe-launch.ts';
import { unsupportedVersionReason } from '../../cli/version.ts';
import type { UnusableReason } from '../../executor.ts';
import { sandboxLogin } from '../access.ts';
import { claudeCode } from '../capabilities.ts';
import type { UserClaudeCli } from '../settings.ts';
import { loginFolderVariable } from './access.ts';

const madeUpLogin = { claudeAiOauth: { accessToken: 'none', scopes: ['user:inference'] } };

/** `loginFolderVariable` is undocumented. A CLI that ignores it would ask an owner who is logged in to log in again. */
export async function probeLoginFolder(file: string, { env }: UserClaudeCli): Promise<object | UnusableReason> {
  await using temp = await createTempFolder('peer-claude-');
  const loginFolder = join(temp.path, 'login');
  await mkdir(loginFolder);
  await writeFile(join(loginFolder, sandboxLogin.credentialsFileName), JSON.stringify(madeUpLogin), { mode: 0o600 });
  const { stdout } = await run(file, ['auth', 'status'], {
    cwd: temp.path,
    env: { ...env, ...offlineEnv, CLAUDE_CONFIG_DIR: temp.path, [loginFolderVariable]: loginFolder },
  });
  if (parseJsonAs(z.object({ loggedIn: z.literal(false) }), stdout) === null) return {};
  const reason = unsupportedVersionReason(claudeCode, 'this Claude Code cannot keep its login apart from its settings');
  return { ...reason, fixes: [...reason.fixes, sandboxLogin.names.tokenFix] };
}
