/** The real GitHub may answer with far less than the fake does. These answers come from its descriptions alone. */
import { readFileSync } from 'node:fs';
import {
  buildSchema,
  type GraphQLOutputType,
  getNullableType,
  graphql,
  isEnumType,
  isListType,
  isNonNullType,
  isScalarType,
} from 'graphql';
import { expect, test, vi } from 'vitest';
import { openForge } from '../../../src/forge/open.ts';
import type { ForgeServer } from '../../../src/forge/server.ts';
import { type CommitId, wallMs } from '../../../src/protocol/values/ids.ts';
import { Description, type Schema } from '../../support/fake-github/description.ts';

const description = await Description.load();
const graphqlSchema = buildSchema(
  readFileSync(new URL('../../support/openapi/github-cut.graphql', import.meta.url), 'utf8'),
);
const commit = 'a'.repeat(40) as CommitId;
const time = '2026-01-01T00:00:00Z';

interface Variant {
  /** Null stands wherever it may from this depth on. Higher up it would hide the fields below it. */
  readonly nullDepth: number;
  /** Whether optional fields are there too, so that they can be null. */
  readonly hasOptional: boolean;
}

/** The description calls these plain strings, and explains them only in words. */
const stringsByField: Readonly<Record<string, string>> = {
  sha: commit,
  before: commit,
  after: commit,
  state: 'open',
  created_at: time,
  updated_at: time,
};

function leastValue(schema: Schema, variant: Variant, field = '', depth = 0): unknown {
  const inner = (next: Schema, name = field, step = 0) => leastValue(next, variant, name, depth + step);
  if (schema.$ref !== undefined) return inner(description.schema(schema.$ref));
  if (schema.allOf !== undefined) return Object.assign({}, ...schema.allOf.map((part) => inner(part)));
  const choices = schema.properties === undefined ? (schema.anyOf ?? schema.oneOf) : undefined;
  if (choices !== undefined) {
    const mayBeNull = choices.some((choice) => choice.enum?.[0] === null);
    if (mayBeNull && depth >= variant.nullDepth) return null;
    // Of the forms of a folder's entry, that of a file is the one whose fields are read.
    return inner(
      choices.find(({ $ref }) => field === 'file' && $ref?.endsWith('/content-file')) ??
        choices.find((choice) => choice.enum?.[0] !== null) ??
        {},
    );
  }
  if (schema.enum !== undefined) return schema.enum[0];
  if (schema.type === 'array') return [inner(schema.items ?? {})];
  if (schema.type === 'string') return schema.format === 'date-time' ? time : (stringsByField[field] ?? 'text');
  if (schema.type === 'integer' || schema.type === 'number') return 1;
  if (schema.type === 'boolean') return true;
  const names = variant.hasOptional ? Object.keys(schema.properties ?? {}) : (schema.required ?? []);
  return Object.fromEntries(names.map((name) => [name, inner(schema.properties?.[name] ?? {}, name, 1)]));
}

function leastGraphqlValue(type: GraphQLOutputType, variant: Variant, field: string, depth: number): unknown {
  // The repository and its issue are null only beside an error.
  const isSubject = ['repository', 'issue', 'pullRequest'].includes(field);
  if (!isNonNullType(type) && !isSubject && depth >= variant.nullDepth) return null;
  const inner = getNullableType(type);
  if (isListType(inner)) return [leastGraphqlValue(inner.ofType, variant, '', depth + 1)];
  if (isEnumType(inner)) return inner.getValues().at(-1)?.value;
  if (!isScalarType(inner)) return { depth };
  return (
    { Int: 1, BigInt: '1', Boolean: field !== 'hasNextPage', DateTime: time, GitObjectID: commit }[inner.name] ?? 'text'
  );
}

async function answer(url: URL, { method = 'GET', body }: RequestInit, variant: Variant): Promise<unknown> {
  if (url.pathname === '/graphql') {
    const { query: source, variables: variableValues } = JSON.parse(String(body));
    return graphql({
      schema: graphqlSchema,
      source,
      variableValues,
      rootValue: { depth: -2 },
      fieldResolver: ({ depth }, _, __, { returnType, fieldName }) =>
        leastGraphqlValue(returnType, variant, fieldName, depth + 1),
      typeResolver: (_, __, ___, union) => {
        const names = graphqlSchema.getPossibleTypes(union).map(({ name }) => name);
        // An issue's timeline has only the type that the query selects.
        if (union.name === 'IssueTimelineItems') return names.find((name) => source.includes(name));
        return names.at(variant.hasOptional ? 0 : -1);
      },
    });
  }
  // The description lacks uploads.
  if (url.pathname === '/user-attachments/assets') return { url: url.href };
  const request = { method: method.toLowerCase(), path: url.pathname, query: '', headers: {}, body: undefined };
  const { operation } = description.match(request) ?? expect.unreachable(`${method} ${url} is not described`);
  return leastValue(description.answerSchemaOf(operation) ?? {}, variant, url.pathname.endsWith('text') ? 'file' : '');
}

const check = { name: 'ci', state: 'failed', url: null, jobId: 1, annotatedRunId: 1, outputText: '' } as const;

/** The arguments of every method that has any. */
const argumentsOf: Readonly<Record<string, readonly unknown[]>> = {
  fetchInfo: [],
  findBranch: ['main'],
  findMergeBase: ['main', commit],
  findParent: [commit],
  deleteBranch: ['topic'],
  findEntryType: ['docs', null],
  findBlobId: ['docs/a.txt', commit],
  listFolder: ['docs', 'main'],
  fetchCommitRules: ['topic', 'main'],
  downloadAttachment: ['elsewhere'],
  uploadPicture: [1, { name: 'a.png', type: 'image/png', bytes: new Uint8Array(1) }],
  listLabelledIssues: ['peer'],
  listEventsSince: [wallMs(0)],
  listCommentsSince: [wallMs(0)],
  findClosingCommit: [1],
  listEditorsSince: [1, wallMs(0)],
  hasWriteAccess: ['anna'],
  findAccount: ['anna'],
  react: [1, null, 'eyes'],
  listChecks: [commit],
  fetchFailureDetails: [check],
  listUnstartedWorkflows: [{ head: commit, base: 'main', checks: [] }, commit],
  rerunChecks: [[check]],
  fetchFingerprints: [[1, 2, 3, 4], true],
  createPull: [{ branch: 'topic', base: 'main', title: 'Fix', body: '', isDraft: false }],
  replyInThread: [1, 1, 'Done'],
};

/** Calls every method, also one that is added later. Returns the messages of those that fail. */
async function callAll(server: ForgeServer): Promise<readonly string[]> {
  const { host, tracker, reviews } = server.repository({ owner: 'acme', name: 'widgets' });
  const methods = [host, tracker, reviews, reviews.mergeQueue ?? {}].flatMap((part) => Object.entries(part));
  const calls = methods.map(
    async ([name, method]) => typeof method === 'function' && method(...(argumentsOf[name] ?? [1, commit])),
  );
  const readFile = async () => (await host.listFolder('docs', 'main')).map((file) => file.read());
  const results = await Promise.allSettled([...calls, server.fetchLoginName(), ...(await readFile())]);
  return results.flatMap((result) => (result.status === 'rejected' ? String(result.reason) : []));
}

const env = () => ({
  GITHUB_API_URL: 'http://127.0.0.1:9',
  GITHUB_SERVER_URL: 'http://127.0.0.1:9/web',
  GITHUB_TOKEN: 't',
});

function stubGitHub(respond: (url: URL, init: RequestInit) => Promise<unknown>) {
  return vi.spyOn(globalThis, 'fetch').mockImplementation(async (url, init = {}) => {
    const isApi = !String(url).includes('/web/');
    return Response.json(isApi ? await respond(new URL(String(url)), init) : {});
  });
}

const variants = [false, true].flatMap((hasOptional) =>
  [1, 2, 3, 4, 5, 6].map((nullDepth) => ({ nullDepth, hasOptional })),
);

test.each(variants)('every method takes the least answer that GitHub describes: %j', async (variant) => {
  using fetch = stubGitHub((url, init) => answer(url, init, variant));
  expect(await callAll(openForge(env(), { retryDelaysMs: [] }))).toEqual([]);
  expect(fetch.mock.calls.length).toBeGreaterThan(60);
});

test('a pull request needs its `node_id` only where GraphQL is asked about it', async () => {
  using fetch = stubGitHub(async (url, init) => ({
    ...Object(await answer(url, init, { nullDepth: 1, hasOptional: true })),
    node_id: undefined,
  }));
  const { reviews } = openForge(env()).repository({ owner: 'acme', name: 'widgets' });
  expect(await reviews.fetchPull(1)).toMatchObject({ number: 1 });
  await expect(reviews.markReady(1)).rejects.toThrow(
    "GitHub's response to GET /repos/acme/widgets/pulls/1 has an unexpected format at `node_id`",
  );
  expect(fetch).toHaveBeenCalledTimes(2);
});
