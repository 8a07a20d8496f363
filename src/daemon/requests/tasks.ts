import { checkTarget } from '../../agents/intake/check-target.ts';
import { RepositoryError } from '../../agents/intake/errors.ts';
import { parseIssue } from '../../agents/intake/repository.ts';
import { CliError } from '../../base/exit.ts';
import { invalidFolderMessage, parseSubfolder } from '../../base/files/subfolder.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { asField } from '../../base/text/option-text.ts';
import { ForgeError } from '../../forge/errors.ts';
import { openForge } from '../../forge/open.ts';
import type { ControlAppDeps } from '../../peer/control/app.ts';
import { ControlError } from '../../peer/control/errors.ts';
import { foundTaskJson } from '../../peer/control/json.ts';
import { findTask } from '../../peer/control/lookup.ts';
import type { TaskRequest } from '../../peer/control/schemas/peer.ts';
import { HomeError } from '../../peer/home/errors.ts';
import type { PeerService } from '../../peer/service.ts';
import { promptKey } from '../../protocol/values/task-key.ts';
import { namesOf } from '../../protocol/watching/repository-names.ts';
import { fetchIssueWithBlockers } from '../../watch/conversation/read/read-issue.ts';
import {
  buildCheckedDraft,
  createIssueRequest,
  createPromptRequest,
  type SubmissionContext,
  type SubmissionLookups,
  type SubmitRequest,
  type TaskOptions,
} from './draft.ts';

/** Creates the draft builder for `POST /api/tasks`. Works like `peer submit`, with JSON fields instead of flags. */
export function createDraftBuilder(context: ProcessContext, service: PeerService): ControlAppDeps['createDraft'] {
  const lookups = createLookups(service, context.env);
  return async (request) => {
    const warnings: string[] = [];
    // Resolve relative paths against `/`: the caller does not know this peer's working directory.
    const origin: SubmissionContext = {
      env: context.env,
      cwd: '/',
      warn: (text) => void warnings.push(text(asField)),
      namesOf: (repository) => namesOf(repository, service.view().watches()),
    };
    try {
      const taskOptions = toTaskOptions(request);
      const submitRequest = await toSubmitRequest(origin, request, taskOptions);
      const draft = await buildCheckedDraft(origin, taskOptions, submitRequest, lookups);
      const { prompt, requestId } = request;
      const key = prompt === undefined || requestId === undefined ? draft.key : promptKey(requestId);
      return { draft: { ...draft, key }, notes: warnings };
    } catch (error) {
      throw toControlError(error);
    }
  };
}

const createLookups = (service: PeerService, env: ProcessContext['env']): SubmissionLookups => ({
  fetchIssue: (repository, number, allComments) =>
    fetchIssueWithBlockers(openForge(env).repository(repository), number, allComments),
  checkTarget: (target) => checkTarget(env, target),
  findTaskFor: async (issue) => {
    const found = findTask(service.view(), issue);
    return found.type === 'none' || found.type === 'several' ? null : foundTaskJson(service.view(), found);
  },
  isOnlyPeer: async () =>
    service
      .view()
      .peers()
      .every(({ self }) => self),
});

function toTaskOptions({
  issue,
  prompt,
  requestId,
  path,
  timeoutMs,
  labels,
  ...sharedFields
}: TaskRequest): TaskOptions {
  return {
    ...sharedFields,
    ...(labels !== undefined && { label: labels }),
    ...(path !== undefined && { path: parseFolder(path) }),
    ...(timeoutMs !== undefined && { timeout: timeoutMs }),
  };
}

function parseFolder(path: string): string {
  const folder = parseSubfolder(path);
  if (folder === null) throw new ControlError('bad-request', `path: ${invalidFolderMessage}`);
  return folder;
}

function toSubmitRequest(
  context: SubmissionContext,
  { issue, prompt = '', repo }: TaskRequest,
  taskOptions: TaskOptions,
): Promise<SubmitRequest> {
  const issueNamesRepository = issue !== undefined && parseIssue(`${issue}`, context.env).repository !== null;
  if (repo === undefined && !issueNamesRepository) {
    throw new ControlError('bad-request', 'repo: name the repository, such as "acme/widgets"');
  }
  return issue === undefined
    ? createPromptRequest(context, prompt, taskOptions)
    : createIssueRequest(context, `${issue}`, taskOptions);
}

/** Maps an error to an API error: `bad-request` for an invalid request, `forge` for any other GitHub failure. */
function toControlError(error: unknown): unknown {
  if (error instanceof RepositoryError) return badRequest(error.formatMessage(asField));
  if (error instanceof CliError) return badRequest(error.message);
  // config.json became invalid after the peer started.
  if (error instanceof HomeError) return new ControlError('conflict', error.message);
  if (!(error instanceof ForgeError)) return error;
  const isCallerError = error.code === 'not-found' || error.code === 'invalid';
  return isCallerError ? badRequest(error.message) : new ControlError('forge', error.message);
}

const badRequest = (message: string): ControlError => new ControlError('bad-request', message);
