import { chmodSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const fixture = (name: string): string =>
  fileURLToPath(new URL(`../../../fixtures/codex/${name}.jsonl`, import.meta.url));

/** What Codex 0.177 has printed, or recorded in its session (`…-session`), without the conversation itself. */
export const recorded = (name: string): readonly string[] => readFileSync(fixture(name), 'utf8').trim().split('\n');

export interface StandInPlan {
  /** The recording that it plays. */
  readonly plays: string;
  readonly version: string;
  readonly isLoggedIn: boolean;
  readonly hasSandbox: boolean;
  readonly exitCode: number;
  /** A shell command that it runs first. */
  readonly does: string;
}

/** A program `codex` in that folder which does as planned, and keeps how it was called. */
export function standIn(folder: string, changes: Partial<StandInPlan> = {}): string {
  const usual = { plays: 'finished', version: '0.177.3', isLoggedIn: true, hasSandbox: true, exitCode: 0, does: ':' };
  const plan: StandInPlan = { ...usual, ...changes };
  mkdirSync(join(folder, 'calls'), { recursive: true });
  for (const name of [plan.plays, `${plan.plays}-session`]) copyFileSync(fixture(name), join(folder, `${name}.jsonl`));
  const { thread_id: id } = JSON.parse(recorded(plan.plays)[0] ?? '{}') as { thread_id?: string };
  const file = join(folder, 'codex');
  const program = `#!/bin/sh
case "$1 $2" in
  "--version ") echo codex-cli ${plan.version} ;;
  "exec --help") echo '--json --cd --skip-git-repo-check' ;;
  "login status") exit ${plan.isLoggedIn ? 0 : 1} ;;
  "debug models") exit 2 ;;
  "sandbox -c")
    env > '${folder}'/probe-env
    cp "$CODEX_HOME"/config.toml '${folder}'/probe-config.toml
    exit ${plan.hasSandbox ? 0 : 1} ;;
  *)
    call='${folder}'/calls/$(ls '${folder}'/calls | wc -l)
    mkdir "$call"
    echo "$*" > "$call"/args
    env > "$call"/env
    cat > "$call"/prompt
    cp "$CODEX_HOME"/config.toml "$call"
    ls -l "$CODEX_HOME" > "$call"/home
    ${plan.does}
    mkdir -p "$CODEX_HOME"/sessions/2026/12/23
    cat '${folder}'/${plan.plays}-session.jsonl >> "$CODEX_HOME"/sessions/2026/12/23/rollout-2026-12-23T09-04-27-${id}.jsonl
    cat '${folder}'/${plan.plays}.jsonl
    exit ${plan.exitCode} ;;
esac
`;
  writeFileSync(file, program);
  chmodSync(file, 0o755);
  return file;
}

/** One of the files that the stand-in has kept of a call: `args`, `env`, `prompt`, `config.toml` or `home`. */
export const keptOf = (folder: string, call: number, name: string): string =>
  readFileSync(join(folder, 'calls', String(call), name), 'utf8');

/** A stored login, as far as the peer looks at it: it must exist. */
export function logIn(home: string): void {
  mkdirSync(join(home, '.codex'), { recursive: true });
  writeFileSync(join(home, '.codex', 'auth.json'), 'only Codex reads this');
}
