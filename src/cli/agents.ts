import { resolve } from 'node:path';
import { doubtsIn, joined, readCatalogue } from '../agents/specialists/catalogue.ts';
import { repositorySpecialists } from '../agents/specialists/folder.ts';
import { noSpecialists, problemText, type SpecialistFolder } from '../agents/specialists/specialist.ts';
import { printable } from '../base/console-text.ts';
import { ExitCodes, usageError } from '../base/exit.ts';
import { git } from '../git/git.ts';
import { locateHome } from '../peer/home/home.ts';
import type { Context } from './context.ts';
import { agentsJson, describeAgents } from './output/describe-agents.ts';

export interface AgentsFlags {
  readonly repo?: string;
  readonly json?: boolean;
}

/** `peer agents`: lists the specialists of this PC and of a repository. */
export async function showAgents(context: Context, flags: AgentsFlags): Promise<void> {
  const own = await readCatalogue(locateHome(context.env).folder);
  const found = joined(own, await ofRepository(context, flags));
  context.out(flags.json === true ? JSON.stringify(agentsJson(found)) : describeAgents(found, context.columns));
  for (const doubt of doubtsIn(found)) context.err(`peer: warning: ${printable(problemText(doubt))}`);
  if (found.problems.length === 0) return;
  for (const problem of found.problems) context.err(`peer: ${printable(problemText(problem))}`);
  context.exit(ExitCodes.usage);
}

async function ofRepository({ cwd }: Context, { repo }: AgentsFlags): Promise<SpecialistFolder> {
  const root = await git(['rev-parse', '--show-toplevel'], { cwd: resolve(cwd, repo ?? '.') }).catch(() => null);
  if (root !== null) return repositorySpecialists(root.stdout);
  if (repo !== undefined) throw usageError(`--repo: ${repo} is not in a git checkout: give a folder inside one`);
  return noSpecialists;
}
