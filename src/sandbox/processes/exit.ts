export type Exit =
  | {
      readonly type: 'exited';
      readonly code: number | null;
      readonly signal: string | null;
      /** How long the command has run, without the start of its supervisor. */
      readonly ranMs: number;
      /** The system has killed the command to free memory, although it used little of it. */
      readonly isCasualty?: boolean;
      /** See `mayLeaveServers`. */
      readonly hasLeftServers?: true;
    }
  | { readonly type: 'not-started'; readonly reason: string };
