import { once } from 'node:events';
import { delimiter } from 'node:path';
import type { Tree } from '../../../ecosystems/tree.ts';
import { formatElapsed } from '../../../sandbox/limits/time-limits.ts';
import { type Sandbox, withConfine } from '../../../sandbox/sandbox.ts';
import type { Environment } from '../../environment/environment.ts';
import type { DeclaredService } from '../../read/workflows/workflow.ts';
import { findServiceKind, portOf, type ServiceKind } from '../../service-kinds.ts';
import type { Programs } from '../programs.ts';
import type { ShellOptions } from '../shell/shell.ts';
import type { ServerProgram } from './programs.ts';
import { type Problem, type Server, startServer } from './server.ts';

export type ServiceStatus = { readonly service: DeclaredService } & (
  | { readonly type: 'running'; readonly program: ServerProgram; readonly port: number }
  | { readonly type: 'failed'; readonly problem: Problem }
  /** The peer has no row for its image. */
  | { readonly type: 'unknown' }
  /** The PC's own `setup` may start it. */
  | { readonly type: 'left-to-setup' }
);

export interface ServicesOptions extends Pick<ShellOptions, 'sandbox' | 'paths' | 'tagPrefix'> {
  readonly environment: Environment;
  readonly programs: Programs;
  readonly tree: Tree;
  readonly onNotice: (text: string) => void;
}

const noNetwork: Problem = { message: 'services need the private network of bubblewrap', tail: '' };

/** Two jobs that declare the same server share it. */
const keyOf = ({ image, env, ports }: DeclaredService): string => JSON.stringify([image, env, ports]);

/** Whether two different servers want the same port, as those of two applications in one repository may. */
export function collide(a: DeclaredService, b: DeclaredService): boolean {
  const [kindOfA, kindOfB] = [findServiceKind(a), findServiceKind(b)];
  return (
    kindOfA !== undefined && kindOfB !== undefined && keyOf(a) !== keyOf(b) && portOf(a, kindOfA) === portOf(b, kindOfB)
  );
}

/** The services of one view: empty at the start, and gone at the end. */
export class Services {
  /** The view's sandbox. Its commands find the services' names and their clients, such as `psql`. */
  readonly sandbox: Sandbox;
  readonly #options: ServicesOptions;
  readonly #programs = new Set<ServerProgram>();
  readonly #started = new Map<string, { readonly status: ServiceStatus; readonly server?: Server }>();

  constructor(options: ServicesOptions) {
    this.#options = options;
    const { sandbox, environment } = options;
    const known = environment.services.flatMap((service) => {
      const kind = findServiceKind(service);
      return kind === undefined ? [] : [{ host: service.name, port: portOf(service, kind) }];
    });
    const services = environment.servicesStartedBy === 'peer' ? known : [];
    this.sandbox = withConfine(sandbox, (command, needs, paths) => {
      const programs = [...this.#programs];
      const PATH = [command.env.PATH, ...programs.map(({ binFolder }) => binFolder)].join(delimiter);
      const readablePaths = [...needs.readablePaths, ...programs.flatMap((program) => program.readablePaths)];
      return sandbox.confine(
        { ...command, env: { ...command.env, PATH } },
        { ...needs, readablePaths, services },
        paths,
      );
    });
  }

  /** Finds or installs the servers, and says how each would start. An install may need their `pg_config`. */
  async provide(services: readonly DeclaredService[], signal: AbortSignal): Promise<readonly ServiceStatus[]> {
    return Promise.all(
      [...new Set(services)].map((service) => this.#provide(service, findServiceKind(service), signal)),
    );
  }

  async #provide(service: DeclaredService, kind: ServiceKind | undefined, signal: AbortSignal): Promise<ServiceStatus> {
    const { environment, programs, onNotice } = this.#options;
    if (environment.servicesStartedBy === 'setup') return { service, type: 'left-to-setup' };
    if (kind === undefined) return { service, type: 'unknown' };
    if (environment.servicesStartedBy === 'nobody') return { service, type: 'failed', problem: noNetwork };
    const program = await programs.provideServer(service, kind, { signal, onProgress: onNotice });
    if ('message' in program) return { service, type: 'failed', problem: program };
    this.#programs.add(program);
    return { service, type: 'running', program, port: portOf(service, kind) };
  }

  /** Starts those that do not run yet, and waits for them. A server of an earlier job gives up its port. */
  async start(services: readonly DeclaredService[], signal: AbortSignal): Promise<void> {
    const statuses = await this.provide(services, signal);
    for (const [key, { status, server }] of this.#started) {
      if (services.includes(status.service) || !services.some((one) => collide(one, status.service))) continue;
      this.#started.delete(key);
      await server?.stop();
    }
    const startedAt = performance.now();
    const starts: Promise<void>[] = [];
    for (const status of statuses) {
      const key = keyOf(status.service);
      if (this.#started.has(key)) continue;
      this.#started.set(key, { status });
      if (status.type !== 'running') continue;
      const server = await startServer(status.service, status.program, { ...this.#options, sandbox: this.sandbox });
      this.#started.set(key, { status, server });
      const name = `${status.program.kind.title} ${status.program.version}`;
      const report = () =>
        server.problem?.message ?? `started ${name} in ${formatElapsed(performance.now() - startedAt)}`;
      starts.push(server.started.then(() => (signal.aborted ? undefined : this.#options.onNotice(report()))));
    }
    signal.throwIfAborted();
    if (starts.length > 0) await Promise.race([Promise.all(starts), once(AbortSignal.any([signal]), 'abort')]);
    signal.throwIfAborted();
  }

  /** How the services that were asked for are now. The default is all of them. */
  statusesOf(services?: readonly DeclaredService[]): readonly ServiceStatus[] {
    const keys = services?.map(keyOf) ?? [...this.#started.keys()];
    return keys
      .flatMap((key) => this.#started.get(key) ?? [])
      .map(({ status, server }) =>
        server?.problem ? { service: status.service, type: 'failed', problem: server.problem } : status,
      );
  }

  async stop(): Promise<void> {
    const servers = [...this.#started.values()];
    this.#started.clear();
    await Promise.all(servers.map(({ server }) => server?.stop()));
  }
}
