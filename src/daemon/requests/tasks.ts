import { RepositoryError } from '../../agents/intake/errors.ts';
import { checkPlace } from '../../agents/intake/place.ts';
import { parseIssue } from '../../agents/intake/repository.ts';
import { CliError } from '../../base/exit.ts';
import { expectedFolder, innerFolder } from '../../base/files/inner-folder.ts';
import { asField } from '../../base/option-text.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { ForgeError } from '../../github/api/errors.ts';
import { findIssue } from '../../github/blocked/blockers.ts';
import type { Extras } from '../../peer/control/app.ts';
import { ControlError } from '../../peer/control/errors.ts';
import { findTask } from '../../peer/control/lookup.ts';
import type { TaskRequest } from '../../peer/control/shapes.ts';
import { HomeError } from '../../peer/home/errors.ts';
import type { PeerService } from '../../peer/service.ts';
import {
  checkedDraft,
  type RequestOrigin,
  type Sources,
  type TaskOptions,
  type Wanted,
  wantedIssue,
  wantedPrompt,
} from './draft.ts';

/** `POST /api/tasks` for people: the same as `peer submit`, with fields in place of flags. */
export function draftRequests(context: ProcessContext, service: PeerService): Extras['draft'] {
  const sources = sourcesOf(service, context.env);
  return async (request) => {
    const notes: string[] = [];
    // The caller does not know the folder in which this peer was started, so relative paths must not depend on it.
    const there: RequestOrigin = { env: context.env, cwd: '/', note: (text) => void notes.push(text(asField)) };
    try {
      const flags = flagsOf(request);
      return { draft: await checkedDraft(there, flags, await wantedBy(there, request, flags), sources), notes };
    } catch (error) {
      throw answerTo(error);
    }
  };
}

const sourcesOf = (service: PeerService, env: ProcessContext['env']): Sources => ({
  issue: (repository, number, allComments) => findIssue(env, repository, number, { allComments }),
  place: (place) => checkPlace(env, place),
  isKnown: async (issue) => findTask(service.view(), issue).type !== 'none',
  isAlone: async () =>
    service
      .view()
      .peers()
      .every(({ self }) => self),
});

function flagsOf({ issue, prompt, path, timeoutMs, labels, ...same }: TaskRequest): TaskOptions {
  return {
    ...same,
    ...(labels !== undefined && { label: labels }),
    ...(path !== undefined && { path: folderIn(path) }),
    ...(timeoutMs !== undefined && { timeout: timeoutMs }),
  };
}

function folderIn(path: string): string {
  const folder = innerFolder(path);
  if (folder === null) throw new ControlError('bad-request', `path: ${expectedFolder}`);
  return folder;
}

function wantedBy(
  context: RequestOrigin,
  { issue, prompt = '', repo }: TaskRequest,
  flags: TaskOptions,
): Promise<Wanted> {
  const isNamed = issue !== undefined && parseIssue(`${issue}`, context.env).repository !== null;
  if (repo === undefined && !isNamed) {
    throw new ControlError('bad-request', 'repo: name the repository, such as "acme/widgets"');
  }
  return issue === undefined ? wantedPrompt(context, prompt, flags) : wantedIssue(context, `${issue}`, flags);
}

/** A mistake in the request becomes `bad-request`. Any other problem with GitHub becomes `forge`. */
function answerTo(error: unknown): unknown {
  if (error instanceof RepositoryError) return badRequest(error.text(asField));
  if (error instanceof CliError) return badRequest(error.message);
  // Somebody edits config.json while the peer runs.
  if (error instanceof HomeError) return new ControlError('conflict', error.message);
  if (!(error instanceof ForgeError)) return error;
  const isTheirs = error.code === 'not-found' || error.code === 'invalid';
  return isTheirs ? badRequest(error.message) : new ControlError('forge', error.message);
}

const badRequest = (message: string): ControlError => new ControlError('bad-request', message);
