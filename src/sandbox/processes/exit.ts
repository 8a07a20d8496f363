export type CommandExit =
  | {
      readonly type: 'exited';
      readonly code: number | null;
      readonly signal: string | null;
      /** How long the command ran, excluding the startup of its supervisor. */
      readonly ranMs: number;
      /** The OOM killer killed the command although it used little memory. */
      readonly isCasualty?: boolean;
      /** The command left background processes running. See `mayLeaveServers`. */
      readonly hasLeftServers?: true;
    }
  | { readonly type: 'not-started'; readonly reason: string };
