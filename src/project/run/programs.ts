import type { Service, ToolRequest } from '../pipeline.ts';
import type { CommandFailure, Problem } from '../results.ts';
import type { ServiceKind } from '../service-kinds.ts';
import { provideServer, type ServerProgram } from './services/programs.ts';
import type { FailedSetupStep } from './setup/installer.ts';
import type { Activation } from './tools/activate.ts';
import { provideCcache } from './tools/ccache.ts';
import { InstallError, type InstallOptions } from './tools/micromamba.ts';
import type { Packages } from './tools/packages.ts';
import { type ProvideOptions, provideTools, type Toolchain } from './tools/toolchain.ts';

/** The tools and servers of one attempt. All its working copies get the same, and a failed install is tried once. */
export class Programs {
  readonly startedAtMs = Date.now();
  /** Once this is set, the attempt's working copies use no packages that an earlier attempt has installed. */
  discardsEarlierInstalls = false;
  /** By the hash of the files and the project. */
  readonly failedInstalls = new Map<string, FailedSetupStep>();
  /** By the builds of Playwright's browsers that are missing. */
  readonly failedDownloads = new Map<string, CommandFailure>();
  /** The hosts beyond the allow-list that the trusted branch has installed its packages from. */
  readonly installHosts = new Set<string>();
  readonly #packages: Pick<Packages, 'install'>;
  readonly #toolchains = new Map<string, Toolchain>();
  readonly #servers = new Map<string, ServerProgram | Problem>();
  #ccache: Activation | null | undefined;

  constructor(packages: Pick<Packages, 'install'>) {
    this.#packages = packages;
  }

  async provideTools(requests: readonly ToolRequest[], options: ProvideOptions): Promise<Toolchain> {
    const key = JSON.stringify(requests);
    const toolchain = this.#toolchains.get(key) ?? (await provideTools(requests, this.#packages, options));
    this.#toolchains.set(key, toolchain);
    return toolchain;
  }

  /** Adds ccache to a toolchain, if it can be had. */
  async addCcache(toolchain: Toolchain, options: InstallOptions): Promise<Toolchain> {
    if (this.#ccache === undefined) this.#ccache = await provideCcache(this.#packages, options);
    if (this.#ccache === null) return toolchain;
    return {
      tools: toolchain.tools,
      binFolders: [...this.#ccache.binFolders, ...toolchain.binFolders],
      variables: { ...toolchain.variables, ...this.#ccache.variables },
      readablePaths: [...toolchain.readablePaths, ...this.#ccache.readablePaths],
    };
  }

  async provideServer(
    { image }: Service,
    kind: ServiceKind,
    options: InstallOptions,
  ): Promise<ServerProgram | Problem> {
    const toProblem = (error: unknown): Problem => {
      if (!(error instanceof InstallError)) throw error;
      return { message: error.message, tail: error.tail };
    };
    const program =
      this.#servers.get(image) ?? (await provideServer(kind, image, this.#packages, options).catch(toProblem));
    this.#servers.set(image, program);
    return program;
  }
}
