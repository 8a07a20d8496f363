import { setTimeout as delay } from 'node:timers/promises';
import type { Argument, Option } from 'commander';
import { ControlError } from '../../peer/control/client.ts';
import { HomeError } from '../../peer/home/errors.ts';
import { locateHome } from '../../peer/home/home.ts';
import { type Context, clientOf } from '../context.ts';
import { specialties, taskHandle, taskHandles } from '../values.ts';
import type { Candidate } from './candidate.ts';
import { handlesOf, tasksFor } from './tasks.ts';

/** A peer that needs longer to answer is stuck, even on a busy PC. */
const patienceMs = 3_000;

type Value = Argument | Option;

const placeholderOf = (of: Value): string => ('flags' in of ? /<(.+)>/.exec(of.flags)?.[1] : of.name()) ?? '';

const paths: Readonly<Record<string, 'files' | 'folders'>> = {
  repository: 'folders',
  dir: 'folders',
  path: 'files',
  cmd: 'files',
};

/** What the shell completes by itself, besides the candidates. */
export const pathsFor = (of: Value): string => paths[placeholderOf(of)] ?? 'none';

/** The candidates for an option or an argument of `command`. Its parser tells which ones fit. */
export async function valuesFor(
  of: Value,
  typed: string,
  command: string,
  context: Context,
): Promise<readonly Candidate[]> {
  const tasks = () => answerOfPeer(tasksFor(clientOf(context), command));
  const parse: unknown = of.parseArg;
  if (typeof parse === 'function' && 'words' in parse) return unique(parse.words as readonly string[]);
  if (parse === taskHandle || parse === taskHandles) return handlesOf(await tasks(), typed);
  if (parse === specialties) return listCandidates(await specialtiesKnown(context), typed);
  if (placeholderOf(of) !== 'repository') return [];
  const names = (await tasks()).map(({ repository }) => repository);
  return unique(names.filter((name) => /^[\w.-]+\/[\w.-]+$/.test(name)));
}

const unique = (values: readonly string[]): readonly Candidate[] =>
  [...new Set(values)].map((value) => ({ value, about: '' }));

/** The answer of the running peer, or an empty list if it does not answer. */
async function answerOfPeer<T>(answer: Promise<readonly T[]>): Promise<readonly T[]> {
  try {
    return await Promise.race([answer, delay(patienceMs, [], { ref: false })]);
  } catch (error) {
    if (error instanceof ControlError || error instanceof HomeError) return [];
    throw error;
  }
}

const peersKnown = async (context: Context) => (await clientOf(context).peers()).peers;

/** The specialties of the mesh's PCs and of the specialists. */
async function specialtiesKnown(context: Context): Promise<readonly string[]> {
  const { readCatalogue } = await import('../../agents/specialists/catalogue.ts');
  const [peers, { specialists }] = await Promise.all([
    answerOfPeer(peersKnown(context)),
    readCatalogue(locateHome(context.env).folder),
  ]);
  return [...peers.flatMap((peer) => peer.specialties), ...specialists.map(({ name }) => name)];
}

/** Candidates for a list: after `backend,` comes `backend,testing`, and so on. */
function listCandidates(values: readonly string[], typed: string): readonly Candidate[] {
  const begun = typed.slice(0, typed.lastIndexOf(',') + 1);
  const left = values.filter((value) => !begun.split(',').includes(value));
  return unique(left.map((value) => begun + value));
}
