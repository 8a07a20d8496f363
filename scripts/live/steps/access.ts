/** The steps that decide whether the test may write. None of them changes anything. */
import { nullIfInaccessible } from '../../../src/forge/errors.ts';
import { slugOf } from '../../../src/forge/names.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import type { Context, RepositoryContext } from '../context.ts';
import { markerFile } from '../project.ts';
import { type Step, StepFailure } from '../step-runner.ts';
import { checkGitHubPermissions } from './github-permissions.ts';

export const checkToken: Step<Context, Context> = {
  name: 'token',
  goal: "the forge accepts the token of a person's account",
  async run(context) {
    const { server } = context.forge;
    if (!(await server.hasLogin())) throw new StepFailure(`a token for ${server.url}`, `none: ${server.loginAdvice}`);
    return { seen: `${server.url} knows the token as ${await server.fetchLoginName()}`, output: context };
  },
};

const beforeAllIssues = wallMs(Date.UTC(2000, 0));

export const checkRepository: Step<Context, RepositoryContext> = {
  name: 'repository',
  goal: 'an empty repository, or one that an earlier run has marked',
  async run(context) {
    const { forge, clone } = context;
    const slug = slugOf(forge.name);
    const refuse = (seen: string) => new StepFailure(this.goal, `${slug} ${seen}`);
    const advice = 'so the test leaves it alone: create a new repository without a README, a license or a .gitignore';
    const { defaultBranch, isPrivate, isArchived, hasIssues } = await forge.host.fetchInfo();
    if (isArchived) throw refuse('is archived: create a new repository');
    if (!hasIssues) throw refuse('has issues turned off: turn them on in its settings');
    const isEmpty = await clone.isRemoteEmpty();
    if (!isEmpty && (await forge.host.findEntryType(markerFile, defaultBranch)) !== 'file')
      throw refuse(`has commits, but not the file ${markerFile}, ${advice}`);
    // A repository without code may be somebody's issue tracker. The next step reports a token that cannot read issues.
    const issues = isEmpty ? await nullIfInaccessible(forge.tracker.listIssuesSince(beforeAllIssues)) : null;
    if (issues?.length) throw refuse(`has issues, ${advice}`);
    const seen = `${slug} is ${isPrivate ? 'private' : 'public'}, and ${isEmpty ? 'empty' : 'marked by an earlier run'}`;
    return { seen, output: { ...context, defaultBranch, isEmpty } };
  },
};

export const checkPermissions: Step<RepositoryContext, RepositoryContext> = {
  name: 'permissions',
  goal: 'the token has all permissions that the test needs',
  async run(context) {
    // This is what `peer doctor` checks. On Gitea, it covers all that the test needs.
    const report = await context.forge.host.checkPermissions();
    const { missing, unknown } = context.isGitHub ? await checkGitHubPermissions(context, report) : report;
    if (missing.length > 0) {
      const byPermission = Map.groupBy(missing, ({ permission }) => permission);
      const lacks = [...byPermission].map(([name, uses]) => `${name} (to ${uses.map(({ what }) => what).join(', ')})`);
      throw new StepFailure(this.goal, `the token lacks ${lacks.join(' and ')}. Nothing was written.`);
    }
    const unknownNames = unknown.map(({ permission }) => permission).join(', ');
    const seen =
      unknown.length === 0 ? 'none is missing' : `none is missing, but only a write can show ${unknownNames}`;
    return { seen, output: context };
  },
};
