import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { ServiceStatus } from '../../../src/cli/service/status.ts';
import { type CliResult, type Env, runCli } from '../../support/cli.ts';
import { standIn } from '../../support/system/stand-in.ts';

/**
 * Fakes a service manager. Like the real ones, it starts the peer without a terminal and with almost no environment
 * variables. It records its commands in `calls`. Perl starts the new session, because macOS has no `setsid`.
 */
const shared = `
  PATH=/usr/bin:/bin
  cd "$HOME/manager"
  echo "\${0##*/} $*" >>calls
  test -z "$BROKEN" || { echo "no bus" >&2; exit 1; }
  running() { test -e pid && kill -0 "$(cat pid)" 2>/dev/null; }
  stop() { running && kill "$(cat pid)" && while running; do sleep 0.05; done; rm -f pid; }
  start() { test -n "$DEAD" || started "$@"; }
  # Waits for its end: until then, a process that has ended still counts as running.
  started() {
    { env -i HOME="$HOME" PATH=/usr/bin:/bin perl -MPOSIX -e 'setsid; exec @ARGV' "$@" & echo $! >pid; wait; } </dev/null >>log 2>&1 &
    until test -s pid; do sleep 0.01; done
  }`;

const systemctl = `${shared}
  case "$*" in
    *is-active*) running;;
    *enable*service) for unit; do :; done; echo "$unit" >unit;;
    *restart*) stop; eval "start $(sed -n 's/^ExecStart=//p' "$(cat unit)")";;
    *disable*) stop; true;;
  esac`;

const launchctl = `${shared}
  case "$*" in
    print*/issue-mesh) test -e loaded || exit 113; running && echo "	pid = $(cat pid)"; true;;
    bootout*) stop; rm -f loaded; touch busy;;
    # The first time after a "bootout", the real one may fail, too.
    bootstrap*) rm busy 2>/dev/null && exit 5
      touch loaded; mkdir -p ~/Library/Logs; touch ~/Library/Logs/issue-mesh.log
      start /bin/sh "$(sed -n 's:.*<string>\\(.*start.sh\\)</string>:\\1:p' "$3")";;
  esac`;

const managers = { systemd: ['systemctl', systemctl], launchd: ['launchctl', launchctl] } as const;
const loginctl = `${shared}
  case $1 in enable-linger) touch linger;; *) test -e linger && echo yes;; esac`;

/** A PC with a service manager and an empty home. Its login shell finds programs in `~/bin`, and a terminal does not. */
export class Pc implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), 'service-'));
  readonly bin = join(this.folder, 'bin');
  readonly #tools = join(this.folder, 'tools');
  readonly env: Env;

  constructor(manager: keyof typeof managers) {
    mkdirSync(join(this.folder, 'manager'));
    const [name, script] = managers[manager];
    standIn(this.#tools, name, script);
    standIn(this.#tools, 'loginctl', loginctl);
    for (const file of ['.bash_profile', '.profile', '.zshrc']) {
      writeFileSync(join(this.folder, file), 'echo Hello!; export PATH="$HOME/bin:$PATH"\n');
    }
    const path = `${this.#tools}:${dirname(process.execPath)}:/usr/bin:/bin`;
    // In a mesh already: making one takes a while.
    const mesh = { PEER_MESH_KEY: '5'.repeat(64) };
    this.env = { HOME: this.folder, PEER_HOME: this.path('.issue-mesh'), PATH: path, ...mesh };
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  peer(args: readonly string[], env: Env = {}): Promise<CliResult> {
    return runCli(args, { ...this.env, ...env }, { cwd: this.folder });
  }

  async status(): Promise<ServiceStatus> {
    return JSON.parse((await this.peer(['service', 'status', '--json'])).stdout) as ServiceStatus;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (existsSync(this.path('manager/pid'))) await this.peer(['stop']);
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
