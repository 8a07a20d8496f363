import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { formatPermissionReport } from '../../../../src/cli/forge/permissions.ts';
import { openForge } from '../../../../src/forge/open.ts';
import { useFolder } from '../../../agents/support.ts';
import { name, Setup } from '../setup.ts';

const folder = useFolder();
const textFor = async (setup: Setup, env = setup.env()) =>
  formatPermissionReport(
    'acme/widgets',
    await openForge(env, { retryDelaysMs: [] }).repository(name).host.checkPermissions(),
  );

describe('the missing rights of a login are found without writing anything', () => {
  test('for a classic token, from its scopes', async () => {
    await using setup = await Setup.start();
    setup.github.scopes = 'gist, repo';
    expect(await textFor(setup)).toBe('acme/widgets: the token has all permissions that the mesh needs');
    setup.github.scopes = 'gist';
    expect(await textFor(setup)).toMatch(/cannot read issues \(it needs the scope repo\), push \(it needs/);
  });

  test('for a fine-grained token, as far as GitHub reveals them', async () => {
    await using setup = await Setup.start();
    const needed = 'contents: write, pull_requests: write, issues: write';
    expect(await textFor(setup)).toBe(
      `acme/widgets: GitHub does not say whether a fine-grained token may write; it needs ${needed}`,
    );
    setup.github.refuse('actions/list-workflow-runs-for-repo', 403);
    expect(await textFor(setup)).toBe('acme/widgets: the token cannot read checks (it needs actions: read)');
    setup.github.refuse('repos/get-combined-status-for-ref', 403);
    expect(await textFor(setup)).toBe('acme/widgets: the token cannot read commit statuses (it needs statuses: read)');
    setup.github.plan('repos/get-combined-status-for-ref', { type: 'answer', status: 422 });
    expect(await textFor(setup)).toContain('GitHub does not say');
    setup.github.refuse('git', 403);
    expect(await textFor(setup)).toBe('acme/widgets: the token cannot push (it needs contents: write)');
  });

  test('for a user who has only read access', async () => {
    await using setup = await Setup.start();
    expect(await textFor(setup, setup.env('reader-token'))).toMatch(/cannot push \(it needs write access to the repo/);
  });

  test('for a GitHub App, from its permissions', async () => {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
    const key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
    const keyFile = join(folder.path, 'app.pem');
    writeFileSync(keyFile, key);
    const permissions = { contents: 'write', issues: 'read', statuses: 'read' } as const;
    const app = { id: 42, slug: 'm', privateKey: key, installedOn: ['acme/widgets'], permissions };
    await using setup = await Setup.start({}, app);
    const env = { ...setup.env(null), GITHUB_APP_ID: '42', GITHUB_APP_PRIVATE_KEY_FILE: keyFile };
    expect(await textFor(setup, env)).toBe(
      'acme/widgets: the token cannot open pull requests (it needs pull_requests: write), label and comment on issues (it needs issues: write), read checks (it needs actions: read), read checks of other services (it needs checks: read)',
    );
    await expect(setup.forgeOf(env).assertCanPublish()).rejects.toThrow('grant pull_requests: write');
  });
});
