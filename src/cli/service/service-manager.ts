/** What starts programs for the user of this PC: systemd, or launchd on a Mac. */
export interface ServiceManager {
  /** Shows the peer's log. */
  readonly logCommand: string;
  readonly startCommand: string;
  /** @throws CliError if it cannot be used now. Changes nothing. */
  check(): Promise<void>;
  isInstalled(): boolean;
  /** The script that the installed service runs; null if a person has rewritten that line. */
  script(): string | null;
  isActive(): Promise<boolean>;
  /** When the peer starts by itself. */
  startsAt(): Promise<'boot' | 'login'>;
  /** The command that changes `login` to `boot`, or null if there is none. */
  readonly bootCommand: string | null;
  /**
   * Starts the peer with this script, now and automatically from now on. A running service first hands over its work.
   */
  install(script: string): Promise<void>;
  /** Starts it again, or for the first time. A running peer first hands over its work. */
  restart(): Promise<void>;
  /** Stops the peer, which hands over its work, and removes the service. */
  uninstall(): Promise<void>;
}
