import { resolve } from 'node:path';
import {
  mergeSpecialistResults,
  parseBorrowedCopy,
  readCatalogue,
  specialistWarningsOf,
} from '../agents/specialists/catalogue.ts';
import { readRepositorySpecialists } from '../agents/specialists/read-specialists.ts';
import { formatSpecialistProblem, noSpecialists, type SpecialistReadResult } from '../agents/specialists/specialist.ts';
import { sanitizeLine } from '../base/console-text.ts';
import { ExitCodes, usageError } from '../base/exit.ts';
import { loadOtherPcs } from '../daemon/settings/records.ts';
import { git } from '../git/git.ts';
import { locateHome } from '../peer/home/home.ts';
import { indexSpecialists } from '../protocol/mesh/shared-settings.ts';
import type { Context } from './context.ts';
import { describeAgents, toAgentsJson } from './output/describe-agents.ts';

export interface AgentsFlags {
  readonly repo?: string;
  readonly json?: boolean;
}

/** `peer agents`: lists the specialists (agent definitions) of this PC, of the other PCs and of a repository. */
export async function showAgents(context: Context, flags: AgentsFlags): Promise<void> {
  const catalogue = await readCatalogue(locateHome(context.env).folder);
  const specialists = mergeSpecialistResults(catalogue, await readCheckoutSpecialists(context, flags));
  const borrowed = [...indexSpecialists(await loadOtherPcs(context.env)).values()].flatMap((copy) =>
    parseBorrowedCopy(copy).map((specialist) => ({ ...specialist, pc: copy.from.name })),
  );
  context.out(
    flags.json === true
      ? JSON.stringify(toAgentsJson(specialists, borrowed))
      : describeAgents(specialists, context.columns, borrowed),
  );
  for (const warning of specialistWarningsOf(specialists))
    context.err(`peer: warning: ${sanitizeLine(formatSpecialistProblem(warning))}`);
  if (specialists.problems.length === 0) return;
  for (const problem of specialists.problems) context.err(`peer: ${sanitizeLine(formatSpecialistProblem(problem))}`);
  context.setExitCode(ExitCodes.usage);
}

async function readCheckoutSpecialists({ cwd }: Context, { repo }: AgentsFlags): Promise<SpecialistReadResult> {
  const root = await git(['rev-parse', '--show-toplevel'], { cwd: resolve(cwd, repo ?? '.') }).catch(() => null);
  if (root !== null) return readRepositorySpecialists(root.stdout);
  if (repo !== undefined) throw usageError(`--repo: ${repo} is not in a git checkout: give a folder inside one`);
  return noSpecialists;
}
