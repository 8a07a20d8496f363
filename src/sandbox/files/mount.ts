/** One entry of a sandbox's file system. */
export type Mount =
  | {
      readonly type: 'read-only' | 'writable';
      readonly path: string;
      readonly source: string;
      /** Set if the host's `path` contains a symlink. `source` is then the real path. */
      readonly isLinked?: true;
      /** Set for a new file in /etc, which only the login's sandbox can have. */
      readonly isAdded?: true;
      /** Set by `shareWithLogin`. */
      readonly isSharedWithLogin?: true;
    }
  /** A device node. It shows with a plain bind too, but cannot be opened. */
  | { readonly type: 'device'; readonly path: string; readonly source: string }
  | { readonly type: 'link'; readonly path: string; readonly target: string }
  /** An empty folder that disappears with the sandbox. */
  | { readonly type: 'empty'; readonly path: string }
  /** A file that exists but has no readable content. */
  | { readonly type: 'masked'; readonly path: string }
  | { readonly type: 'proc' | 'dev'; readonly path: string };
