/**
 * What the user lets agents and checks reach beyond their clone. The peer and `peer doctor` both open their sandboxes from this
 * one value, and the inventory test must give each field a value.
 */
import type { DeviceName } from '../base/systems/devices.ts';

/** Each field is the setting of the same name. */
export interface SandboxPermissions {
  /** `host`, `*.host` or an IP address, with an optional `:port`. */
  readonly allowHosts: readonly string[];
  /** Further paths that commands may read. */
  readonly allowPaths: readonly string[];
  readonly allowDevices: readonly DeviceName[];
  /** The names of the environment variables that commands inherit from the peer. */
  readonly passEnv: readonly string[];
}

type Settings = { readonly [Name in keyof SandboxPermissions]?: SandboxPermissions[Name] | undefined };

export const permissionsOf = (config: Settings): SandboxPermissions => ({
  allowHosts: config.allowHosts ?? [],
  allowPaths: config.allowPaths ?? [],
  allowDevices: config.allowDevices ?? [],
  passEnv: config.passEnv ?? [],
});
