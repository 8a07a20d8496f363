import { setTimeout as delay } from 'node:timers/promises';
import type { Argument, Option } from 'commander';
import { ControlError } from '../../peer/control/client.ts';
import { HomeError } from '../../peer/home/errors.ts';
import { locateHome } from '../../peer/home/home.ts';
import { parseSpecialties } from '../../peer/home/settings/flag-parsers.ts';
import { type Context, clientOf } from '../context.ts';
import { collectResultReferences, collectTaskReferences, parseTaskReference } from '../option-parsers.ts';
import type { Candidate } from './completion-target.ts';
import { fetchTaskCandidates, taskCompletions } from './tasks.ts';

/** Timeout for requests to the local peer. A healthy peer responds sooner, even on a busy PC. */
const peerTimeoutMs = 3_000;

type CliParameter = Argument | Option;

const placeholderOf = (parameter: CliParameter): string =>
  ('flags' in parameter ? /<(.+)>/.exec(parameter.flags)?.[1] : parameter.name()) ?? '';

const pathKindByPlaceholder: Readonly<Record<string, 'files' | 'folders'>> = {
  repository: 'folders',
  dir: 'folders',
  path: 'files',
  cmd: 'files',
};

/** Returns the kind of paths that the shell should complete itself: `files`, `folders` or `none`. */
export const pathKindFor = (parameter: CliParameter): string =>
  pathKindByPlaceholder[placeholderOf(parameter)] ?? 'none';

/**
 * Returns the candidates for an option or argument of `command`. The parameter's parser function determines which
 * values apply.
 */
export async function valueCandidates(
  parameter: CliParameter,
  partialValue: string,
  commandName: string,
  context: Context,
): Promise<readonly Candidate[]> {
  const fetchTasks = () => responseOrEmpty(fetchTaskCandidates(clientOf(context), commandName));
  const parse: unknown = parameter.parseArg;
  if (typeof parse === 'function' && 'words' in parse) return toUniqueCandidates(parse.words as readonly string[]);
  if (parse === parseTaskReference || parse === collectTaskReferences || parse === collectResultReferences)
    return taskCompletions(await fetchTasks(), partialValue);
  if (parse === parseSpecialties) return commaListCandidates(await listSpecialties(context), partialValue);
  if (placeholderOf(parameter) !== 'repository') return [];
  const names = (await fetchTasks()).map(({ repository }) => repository);
  return toUniqueCandidates(names.filter((name) => /^[\w.-]+\/[\w.-]+$/.test(name)));
}

const toUniqueCandidates = (values: readonly string[]): readonly Candidate[] =>
  [...new Set(values)].map((value) => ({ value, description: '' }));

/** Resolves to the peer's response, or to an empty list on a timeout or if the peer is unavailable. */
async function responseOrEmpty<T>(response: Promise<readonly T[]>): Promise<readonly T[]> {
  try {
    return await Promise.race([response, delay(peerTimeoutMs, [], { ref: false })]);
  } catch (error) {
    if (error instanceof ControlError || error instanceof HomeError) return [];
    throw error;
  }
}

const fetchPeers = async (context: Context) => (await clientOf(context).peers()).peers;

/**
 * Returns all known specialty names: those that the mesh's PCs advertise, and those of the specialists defined on this
 * PC.
 */
async function listSpecialties(context: Context): Promise<readonly string[]> {
  const { readCatalogue } = await import('../../agents/specialists/catalogue.ts');
  const [peers, { specialists }] = await Promise.all([
    responseOrEmpty(fetchPeers(context)),
    readCatalogue(locateHome(context.env).folder),
  ]);
  return [...peers.flatMap((peer) => peer.specialties), ...specialists.map(({ name }) => name)];
}

/** Completes the last item of a comma-separated list: `backend,` yields `backend,testing`, and so on. */
function commaListCandidates(values: readonly string[], partialValue: string): readonly Candidate[] {
  const prefix = partialValue.slice(0, partialValue.lastIndexOf(',') + 1);
  const unusedValues = values.filter((value) => !prefix.split(',').includes(value));
  return toUniqueCandidates(unusedValues.map((value) => prefix + value));
}
