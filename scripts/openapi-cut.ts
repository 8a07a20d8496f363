/**
 * Reduces GitHub's description of its REST API to the operations that the project uses, and to what validation needs.
 * To update it, run this in a temporary folder (the package unpacks to 385 MB):
 *
 *     npm pack @octokit/openapi && tar xzf octokit-openapi-*.tgz package/generated/api.github.com.json
 *     node scripts/openapi-cut.ts …/package/generated/api.github.com.json && npm run format
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const target = fileURLToPath(new URL('../test/support/openapi/github-cut.json', import.meta.url));

const operations = new Set([
  ...[
    'repos/get',
    'repos/get-content',
    'repos/list-commits',
    'repos/compare-commits',
    'repos/list-activities',
    'repos/list-pull-requests-associated-with-commit',
    'repos/get-collaborator-permission-level',
    'users/get-authenticated',
    'users/get-by-username',
  ],
  ...['issues/get', 'issues/list-for-repo', 'issues/list-comments', 'issues/create-comment', 'issues/add-labels'],
  ...['issues/list-events-for-repo', 'issues/list-comments-for-repo', 'issues/get-comment', 'issues/update-comment'],
  ...['issues/delete-comment', 'issues/list-events'],
  ...['issues/get-label', 'issues/create-label'],
  ...['reactions/create-for-issue', 'reactions/create-for-issue-comment', 'reactions/list-for-issue-comment'],
  ...['pulls/list', 'pulls/create', 'pulls/get', 'pulls/update', 'pulls/list-reviews', 'pulls/list-review-comments'],
  ...['pulls/list-commits', 'pulls/get-review-comment'],
  'markdown/render',
  'pulls/update-branch',
  'repos/get-repo-ruleset',
  ...['pulls/create-reply-for-review-comment', 'checks/list-for-ref', 'repos/get-combined-status-for-ref'],
  ...['checks/list-annotations', 'actions/re-run-workflow-failed-jobs', 'repos/get-branch-rules', 'repos/get-branch'],
  ...['issues/create', 'issues/update'],
  ...['issues/get-parent', 'issues/list-sub-issues', 'issues/add-sub-issue'],
  ...['issues/list-dependencies-blocked-by', 'issues/list-dependencies-blocking'],
  ...['actions/list-workflow-runs-for-repo', 'actions/list-jobs-for-workflow-run'],
  ...['actions/list-repo-workflows', 'actions/list-workflow-runs'],
  ...['actions/get-job-for-workflow-run', 'actions/download-job-logs-for-workflow-run'],
  ...['git/get-ref', 'git/get-commit', 'git/create-ref', 'git/delete-ref'],
  ...['apps/get-authenticated', 'apps/get-repo-installation', 'apps/create-installation-access-token'],
]);

/** Texts for people, and GitHub's own extensions. */
const dropped = new Set(['description', 'summary', 'example', 'examples', 'externalDocs', 'tags', 'x-github', 'title']);

type Json = string | number | boolean | null | readonly Json[] | JsonObject;
interface JsonObject {
  readonly [key: string]: Json;
}
interface Operation extends JsonObject {
  readonly operationId: string;
}
interface Description {
  readonly openapi: string;
  readonly info: { readonly version: string };
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: Readonly<Record<string, Readonly<Record<string, Json>>>>;
}

/**
 * What the keys of an object are: OpenAPI keywords, names defined by the API (such as a property called `title`), or
 * status codes.
 */
type Keys = 'words' | 'names' | 'statuses';

function trim(value: Json, keys: Keys = 'words'): Json {
  if (Array.isArray(value)) return value.map((item: Json) => trim(item));
  if (typeof value !== 'object' || value === null) return value;
  const kept = Object.entries(value).filter(([key]) => keys !== 'words' || !dropped.has(key));
  return Object.fromEntries(kept.map(([key, item]) => [key, trimItem(key, item, keys)]));
}

function trimItem(key: string, item: Json, keys: Keys): Json {
  if (keys === 'statuses') return trimResponse(item);
  if (keys === 'words' && key === 'properties') return trim(item, 'names');
  return trim(item, keys === 'words' && key === 'responses' ? 'statuses' : 'words');
}

/** OpenAPI requires a description in every response. */
const trimResponse = (response: Json): Json =>
  typeof response === 'object' && response !== null && !('$ref' in response)
    ? { description: '', ...(trim(response) as JsonObject) }
    : response;

/** Follows `$ref`s, and copies each referenced component once. */
class Cut {
  readonly components: Record<string, Record<string, Json>> = {};
  readonly #source: Description;

  constructor(source: Description) {
    this.#source = source;
  }

  collect(value: Json): void {
    if (Array.isArray(value)) for (const item of value) this.collect(item);
    if (typeof value !== 'object' || value === null) return;
    for (const [key, item] of Object.entries(value)) {
      if (key === '$ref' && typeof item === 'string') this.#component(item);
      else this.collect(item);
    }
  }

  #component(reference: string): void {
    const [, , kind = '', name = ''] = reference.split('/');
    const group = this.components[kind] ?? {};
    if (name in group) return;
    this.components[kind] = group;
    const found = this.#source.components[kind]?.[name];
    if (found === undefined) throw new Error(`the description lacks ${reference}`);
    const component = kind === 'responses' ? trimResponse(found) : trim(found);
    group[name] = component;
    this.collect(component);
  }
}

function cut(source: Description): Json {
  const result = new Cut(source);
  const paths: Record<string, Record<string, Json>> = {};
  const found = new Set<string>();
  for (const [path, methods] of Object.entries(source.paths)) {
    for (const [method, operation] of Object.entries(methods)) {
      if (!operations.has(operation.operationId)) continue;
      found.add(operation.operationId);
      const trimmed = trim(operation);
      result.collect(trimmed);
      paths[path] = { ...paths[path], [method]: trimmed };
    }
  }
  const missing = [...operations].filter((id) => !found.has(id));
  if (missing.length > 0) throw new Error(`the description lacks ${missing.join(', ')}`);
  const title = 'GitHub REST API, cut by scripts/openapi-cut.ts from @octokit/openapi';
  return {
    openapi: source.openapi,
    info: { title, version: source.info.version },
    paths,
    components: result.components,
  };
}

const [from] = process.argv.slice(2);
if (from === undefined) {
  console.error('usage: node scripts/openapi-cut.ts PATH-OF-api.github.com.json');
  process.exitCode = 2;
} else {
  const source: Description = JSON.parse(readFileSync(from, 'utf8'));
  writeFileSync(target, `${JSON.stringify(cut(source), null, 2)}\n`);
  console.log(`${target}: ${operations.size} operations of @octokit/openapi ${source.info.version}`);
}
