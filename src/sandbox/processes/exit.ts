/** How a command ended. The supervisor, a helper process that runs the command, reports this to the peer. */
export type CommandExit =
  | {
      readonly type: 'exited';
      readonly code: number | null;
      readonly signal: string | null;
      /** How long the command ran, excluding the startup of its supervisor. */
      readonly ranMs: number;
      /** True if the OOM killer killed the command because other processes had used up the PC's memory. */
      readonly isCasualty?: boolean;
      /**
       * Set if background processes of the command, such as servers, are still running. Only a command started with
       * `mayLeaveServers` can leave any.
       */
      readonly hasLeftServers?: true;
    }
  | { readonly type: 'not-started'; readonly reason: string };
