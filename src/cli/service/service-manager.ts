/** Controls the peer's user-level service: systemd on Linux, launchd on macOS. */
export interface ServiceManager {
  /** Shell command that shows the peer's log. */
  readonly logCommand: string;
  readonly startCommand: string;
  /**
   * Checks that the service manager is usable. Has no side effects.
   * @throws CliError if it is not.
   */
  check(): Promise<void>;
  isInstalled(): boolean;
  /**
   * Returns the path of the script that the service runs, or null if the user has edited that line of the definition.
   */
  scriptPath(): string | null;
  isActive(): Promise<boolean>;
  /** Returns when the service starts automatically. */
  startsAt(): Promise<'boot' | 'login'>;
  /** Shell command that makes the service start at boot instead of at login. Null if unsupported. */
  readonly bootCommand: string | null;
  /** Installs, enables and starts the service with this script. A running service hands over its work first. */
  install(script: string): Promise<void>;
  /** Starts or restarts the service. A running peer hands over its work first. */
  restart(): Promise<void>;
  /** Stops the peer, which hands over its work, and removes the service. */
  uninstall(): Promise<void>;
}
