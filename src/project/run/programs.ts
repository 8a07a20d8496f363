import type { Service, ToolRequest } from '../pipeline.ts';
import type { Problem } from '../results.ts';
import type { ServiceKind } from '../service-kinds.ts';
import { provideServer, type ServerProgram } from './services/programs.ts';
import { InstallError, type InstallOptions } from './tools/micromamba.ts';
import type { Packages } from './tools/packages.ts';
import { provideTools, type Toolchain } from './tools/toolchain.ts';

/** The tools and servers of one attempt. All its views get the same, and a failed install is tried once. */
export class Programs {
  readonly #packages: Pick<Packages, 'install'>;
  readonly #toolchains = new Map<string, Toolchain>();
  readonly #servers = new Map<string, ServerProgram | Problem>();

  constructor(packages: Pick<Packages, 'install'>) {
    this.#packages = packages;
  }

  async provideTools(requests: readonly ToolRequest[], options: InstallOptions): Promise<Toolchain> {
    const key = JSON.stringify(requests);
    const toolchain = this.#toolchains.get(key) ?? (await provideTools(requests, this.#packages, options));
    this.#toolchains.set(key, toolchain);
    return toolchain;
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
