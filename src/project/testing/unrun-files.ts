import { basename } from 'node:path';
import { ecosystems, isTestFile } from '../../ecosystems/table.ts';
import { listOverwrittenPaths } from '../environment/view-environment.ts';
import { toProblemSubject, type Verdict } from '../judge/verdict.ts';
import type { CheckRun } from './check.ts';

/** Files that ship or deploy a project, and the programs that run them. Passing tests say nothing about them. */
const deploymentFiles = [
  {
    files:
      /(?:^|[/.])(?:[dD]ocker|Container)file(?:\.[\w-]+)?$|(?:^|\/)(?:\.dockerignore|(?:docker-)?compose[\w.-]*\.ya?ml)$/,
    programs: /\b(?:docker|podman|buildah)\b/,
  },
  { files: /\.tf(?:vars)?$/, programs: /\b(?:terraform|tofu)\b/ },
  { files: /(?:^|\/)(?:charts|helm|k8s|kubernetes)\/.*\.(?:ya?ml|tpl)$/, programs: /\b(?:helm|kubectl|kustomize)\b/ },
  { files: /(?:^|\/)(?:Procfile|Caddyfile|nginx\.conf|(?:fly|netlify)\.toml|vercel\.json)$/ },
];

const isProse = (path: string): boolean => /\.(?:md|rst)$/.test(path);

/** Names the files of a verified change that no check has run. If the change has nothing else, it is not verified. */
export function withUnrunFiles(verdict: Verdict, changedPaths: readonly string[], runs: readonly CheckRun[]): Verdict {
  const checks = runs.filter(({ type }) => type === 'passed').map(({ check }) => check);
  const overwrittenPaths = verdict.environment ? listOverwrittenPaths(verdict.environment) : [];
  const unrunPaths = changedPaths.filter((path) => {
    if (overwrittenPaths.includes(path)) return true;
    const row = deploymentFiles.find(({ files }) => files.test(path));
    if (row === undefined || isProse(path) || isTestFile(path) || ecosystems.some(({ sources }) => sources.test(path)))
      return false;
    return !checks.some(
      ({ kind, command: { name } }) => row.programs?.test(name) || (kind === 'test' && name.includes(basename(path))),
    );
  });
  const [first] = unrunPaths;
  if (first === undefined || verdict.type !== 'passed') return verdict;
  if (changedPaths.some((path) => !unrunPaths.includes(path) && !isProse(path))) return { ...verdict, unrunPaths };
  return { ...verdict, type: 'not-run', problem: { code: 'unrun-file', subject: toProblemSubject(first) } };
}
