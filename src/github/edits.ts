import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { askGraphql } from './api/graphql.ts';
import type { RepositoryName } from './logins/login.ts';

/** Somebody changed an issue's title or text. `by` is null if the account was deleted. */
export interface IssueEdit {
  readonly by: string | null;
  readonly atMs: number;
}

/** The REST API does not say who edited an issue. */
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

const fix = 'let the token read issues';

const actorSchema = z.object({ login: z.string() }).nullable();
const timeSchema = z.iso.datetime({ offset: true }).transform((text) => Date.parse(text));
const answerSchema = z.object({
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

/** All edits of an issue's title and text at `sinceMs` or later. Throws ForgeError. */
export async function editsSince(
  octokit: Octokit,
  repository: RepositoryName,
  number: number,
  sinceMs: number,
): Promise<readonly IssueEdit[]> {
  const question = { query, schema: answerSchema, problem: 'GitHub does not say who edited the issue', fix };
  const variables = { number, since: new Date(sinceMs).toISOString() };
  const { issue } = (await askGraphql(octokit, repository, question, variables)).repository;
  const last = issue.lastEditedAt === null ? [] : [{ by: issue.editor?.login ?? null, atMs: issue.lastEditedAt }];
  const texts = (issue.userContentEdits?.nodes ?? []).flatMap((edit) =>
    edit === null ? [] : [{ by: edit.editor?.login ?? null, atMs: edit.editedAt }],
  );
  const titles = (issue.timelineItems.nodes ?? []).flatMap((event) =>
    event === null ? [] : [{ by: event.actor?.login ?? null, atMs: event.createdAt }],
  );
  return [...last, ...texts, ...titles].filter(({ atMs }) => atMs >= sinceMs);
}
