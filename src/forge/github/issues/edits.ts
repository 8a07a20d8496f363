import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { runGraphql } from '../api/graphql.ts';
import type { RepositoryName } from '../logins/login.ts';

export interface IssueEdit {
  /** The editor's login. Null if the account was deleted. */
  readonly by: string | null;
  readonly atMs: number;
}

/** Uses GraphQL because the REST API does not report who edited an issue. */
const query = `query Edits($owner: String!, $name: String!, $number: Int!, $since: DateTime!) {
  repository(owner: $owner, name: $name) {
    issue(number: $number) {
      lastEditedAt
      editor { login }
      userContentEdits(first: 100) { nodes { editedAt editor { login } } }
      timelineItems(itemTypes: [RENAMED_TITLE_EVENT], since: $since, first: 100) {
        nodes { ... on RenamedTitleEvent { createdAt actor { login } } }
      }
    }
  }
}`;

const permissionFix = 'let the token read issues';

const actorSchema = z.object({ login: z.string() }).nullable();
const timeSchema = z.iso.datetime({ offset: true }).transform((text) => Date.parse(text));
const responseSchema = z.object({
  repository: z.object({
    issue: z.object({
      lastEditedAt: timeSchema.nullable(),
      editor: actorSchema,
      userContentEdits: z
        .object({ nodes: z.array(z.object({ editedAt: timeSchema, editor: actorSchema }).nullable()).nullable() })
        .nullable(),
      timelineItems: z.object({
        nodes: z.array(z.object({ createdAt: timeSchema, actor: actorSchema }).nullable()).nullable(),
      }),
    }),
  }),
});

/**
 * Returns all edits of an issue's title and body made at or after `sinceMs`.
 *
 * @throws ForgeError
 */
export async function fetchEditsSince(
  octokit: Octokit,
  repository: RepositoryName,
  number: number,
  sinceMs: number,
): Promise<readonly IssueEdit[]> {
  const request = {
    query,
    schema: responseSchema,
    problem: 'GitHub does not say who edited the issue',
    fix: permissionFix,
  };
  const variables = { number, since: new Date(sinceMs).toISOString() };
  const { issue } = (await runGraphql(octokit, repository, request, variables)).repository;
  const latestEdit = issue.lastEditedAt === null ? [] : [{ by: issue.editor?.login ?? null, atMs: issue.lastEditedAt }];
  const bodyEdits = (issue.userContentEdits?.nodes ?? []).flatMap((edit) =>
    edit === null ? [] : [{ by: edit.editor?.login ?? null, atMs: edit.editedAt }],
  );
  const titleEdits = (issue.timelineItems.nodes ?? []).flatMap((event) =>
    event === null ? [] : [{ by: event.actor?.login ?? null, atMs: event.createdAt }],
  );
  return [...latestEdit, ...bodyEdits, ...titleEdits].filter(({ atMs }) => atMs >= sinceMs);
}
