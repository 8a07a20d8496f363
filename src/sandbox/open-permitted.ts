import { usageError } from '../base/exit.ts';
import type { Environment } from '../base/process-context.ts';
import { type OpenSandboxesResult, openSandboxes, type SandboxOptions } from './open-sandboxes.ts';
import { permissionsOf, type SandboxPermissions } from './permissions.ts';
import { noSandboxFactory, type SandboxFactory } from './sandbox.ts';
import { type SharingSettings, withSharedAccess } from './sharing.ts';

type PermittedOptions = SandboxPermissions &
  Pick<SharingSettings, 'limits'> & { readonly sandbox: SandboxOptions['mode'] };

/**
 * Opens the sandboxes of this PC with all permissions. If there are none, `sandboxes` runs commands unconfined, and the caller
 * decides whether to use it.
 * @throws A usage error if the sandbox cannot grant a permission.
 */
export async function openPermittedSandboxes(
  options: PermittedOptions,
  peerHome: string,
  env: Environment,
): Promise<OpenSandboxesResult & { readonly sandboxes: SandboxFactory }> {
  const result = await openSandboxes({ ...permissionsOf(options), mode: options.sandbox, peerHome });
  const plain = result.type === 'sandbox' ? result.sandboxes : noSandboxFactory;
  const { allowDevices } = options;
  requireGrantable(plain, options);
  return { ...result, sandboxes: { ...(await withSharedAccess(plain, options, env)), allowDevices } };
}

/** A sandbox without mounts cannot show a device. Without any sandbox, nothing hides one. */
export function requireGrantable({ name, isInPlace }: SandboxFactory, { allowDevices }: SandboxPermissions): void {
  if (allowDevices.length === 0 || name === null || !isInPlace) return;
  throw usageError(
    `"allowDevices" needs Linux with bubblewrap, and this PC uses ${name}: run \`peer config unset allowDevices\``,
  );
}
