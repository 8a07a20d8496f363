import type { CheckCause } from '../../protocol/check-causes.ts';

/** How a command ended. The supervisor, a helper process that runs the command, reports this to the peer. */
export type CommandExit =
  | {
      readonly type: 'exited';
      readonly code: number | null;
      readonly signal: string | null;
      /** How long the command ran, excluding the startup of its supervisor. */
      readonly ranMs: number;
      /** True if the command was a casualty of the OOM killer: other processes had used up the PC's memory. */
      readonly isCasualty?: boolean;
      /** Set if the supervisor has killed the command, or one of its processes, for using too much. */
      readonly exceededLimit?: CheckCause;
      /**
       * Set if the command left background processes running, such as servers. Only a command started with
       * `mayLeaveServers` can do so.
       */
      readonly hasLeftServers?: true;
    }
  | { readonly type: 'not-started'; readonly reason: string };
