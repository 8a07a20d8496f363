import { once } from 'node:events';
import { delimiter } from 'node:path';
import { awaitAll } from '../../../base/await-all.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import { awakeTime } from '../../../sandbox/limits/awake-clock.ts';
import { formatElapsed } from '../../../sandbox/limits/time-limits.ts';
import { type Sandbox, withConfine } from '../../../sandbox/sandbox.ts';
import type { Pipeline, Service } from '../../pipeline.ts';
import type { Problem, ServiceStatus } from '../../results.ts';
import { findServiceKind, portOf } from '../../service-kinds.ts';
import type { Programs } from '../programs.ts';
import type { ShellOptions } from '../shell/shell.ts';
import type { ServerProgram } from './programs.ts';
import { listInitFiles, type Server, startServer } from './server.ts';

export interface ServicesOptions extends Pick<ShellOptions, 'sandbox' | 'paths' | 'tagPrefix'> {
  readonly pipeline: Pick<Pipeline, 'servicesStartedBy' | 'jobs'>;
  readonly programs: Programs;
  readonly tree: Tree;
  readonly onNotice: (text: string) => void;
}

const noNetwork: Problem = { message: 'services need the private network of bubblewrap', tail: '' };

/** Two jobs that declare the same server share it. */
const keyOf = ({ image, env, ports, command }: Service): string => JSON.stringify([image, env, ports, command]);

/** Whether two different servers want the same port, as those of two applications in one repository may. */
export function collide(a: Service, b: Service): boolean {
  const [kindOfA, kindOfB] = [findServiceKind(a), findServiceKind(b)];
  return (
    kindOfA !== undefined && kindOfB !== undefined && keyOf(a) !== keyOf(b) && portOf(a, kindOfA) === portOf(b, kindOfB)
  );
}

/** The services of one working copy: empty at the start, and gone at the end. */
export class Services {
  /** The working copy's sandbox. Its commands find the services' names and their clients, such as `psql`. */
  readonly sandbox: Sandbox;
  readonly #options: ServicesOptions;
  readonly #programs = new Set<ServerProgram>();
  readonly #started = new Map<string, { status: ServiceStatus; server?: Server }>();

  constructor(options: ServicesOptions) {
    this.#options = options;
    const { sandbox, pipeline } = options;
    // The ports and names of all jobs' services belong to the sandbox, whether they run or not.
    const known = pipeline.jobs
      .flatMap((job) => job.services)
      .flatMap((service) => {
        const kind = findServiceKind(service);
        return kind === undefined ? [] : [{ host: service.name, port: portOf(service, kind) }];
      });
    const services = this.areOwn ? known : [];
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

  /** Whether the peer starts them. */
  get areOwn(): boolean {
    return this.#options.pipeline.servicesStartedBy === 'peer';
  }

  /** Finds or installs a server. An install of a project may need its `pg_config`. Returns null if the peer starts none. */
  async provide(service: Service, signal: AbortSignal): Promise<ServerProgram | Problem | null> {
    const { pipeline, programs, onNotice } = this.#options;
    const kind = findServiceKind(service);
    if (kind === undefined || pipeline.servicesStartedBy === 'setup') return null;
    const program = this.areOwn
      ? await programs.provideServer(service, kind, { signal, onProgress: onNotice })
      : noNetwork;
    if ('kind' in program) this.#programs.add(program);
    return program;
  }

  /** Starts those that do not run yet, and waits for them. */
  async start(services: readonly Service[], signal: AbortSignal): Promise<void> {
    await awaitAll(services.map((service) => this.#start(service, signal)));
  }

  async #start(service: Service, signal: AbortSignal): Promise<void> {
    if (this.#started.has(keyOf(service))) return;
    const { pipeline, tree, onNotice } = this.#options;
    const isLeft = pipeline.servicesStartedBy === 'setup';
    const entry: { status: ServiceStatus; server?: Server } = {
      status: isLeft ? { service, type: 'left-to-setup', hasServer: false } : { service, type: 'unknown' },
    };
    this.#started.set(keyOf(service), entry);
    const program = await this.provide(service, signal);
    if (program !== null && 'message' in program) entry.status = { service, type: 'failed', problem: program };
    if (program === null || 'message' in program) return;
    const { kind, version, fits } = program;
    const startedAt = awakeTime.now();
    const launch = async (options: readonly string[]): Promise<Problem | null> => {
      await entry.server?.stop();
      entry.server = await startServer(service, options, program, { ...this.#options, sandbox: this.sandbox });
      signal.throwIfAborted();
      await Promise.race([entry.server.started, once(AbortSignal.any([signal]), 'abort')]);
      signal.throwIfAborted();
      return entry.server.problem;
    };
    const settings = [...Object.keys(service.env), ...listInitFiles(service, tree).map(({ path }) => path)];
    const ignored = settings.filter((setting) => kind.unsupported?.test(setting));
    // A command begins with the server's own name, or with its options. Those may name a file that only the image has.
    const [first = ''] = service.command;
    const options = service.command.slice(first.startsWith('-') ? 0 : 1);
    const isHonoured =
      options.length > 0 &&
      !/\b(?:ba)?sh$/.test(first) &&
      !options.some((one) => kind.unsupported?.test(one)) &&
      (await launch(options)) === null;
    if (!isHonoured) await launch([]);
    if (!isHonoured && options.length > 0) ignored.push(service.command.join(' '));
    const title = `${kind.title} ${version}`;
    entry.status = { service, type: 'running', title, port: portOf(service, kind), fits, ignored };
    onNotice(entry.server?.problem?.message ?? `started ${title} in ${formatElapsed(awakeTime.now() - startedAt)}`);
  }

  /** How the services are now. `hasServer` says whether the PC's own `setup` has left one running. */
  statusesOf(services: readonly Service[], hasServer: boolean): readonly ServiceStatus[] {
    return services
      .flatMap((service) => this.#started.get(keyOf(service)) ?? [])
      .map(({ status, server }) => {
        if (server?.problem) return { service: status.service, type: 'failed', problem: server.problem };
        return status.type === 'left-to-setup' ? { ...status, hasServer } : status;
      });
  }

  async stop(): Promise<void> {
    const servers = [...this.#started.values()];
    this.#started.clear();
    await Promise.all(servers.map(({ server }) => server?.stop()));
  }
}
