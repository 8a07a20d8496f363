import type { SetupSettings, VerifySettings } from '../../project/settings.ts';
import { findHighestReserve, type SettingsDocument } from '../../protocol/mesh/shared-settings.ts';
import type { PeerId } from '../../protocol/values/ids.ts';

/** The settings of config.json that change without a restart. */
export interface OwnAttemptSettings {
  /** Settings for running the repository's tests. */
  readonly verify: VerifySettings;
  /** Settings for installing the repository's dependencies. */
  readonly setup: SetupSettings;
  /** The percentage of a subscription's quota that agents leave to its owner. Null if this PC sets none. */
  readonly planReservePercent: number | null;
}

/** An attempt reads these once, when it starts. */
export interface AttemptSettings extends OwnAttemptSettings {
  /** Tells people where to change a setting. Null in `peer run`, which prints its hints on that very PC. */
  readonly pcName: string | null;
  /** Says in a verdict which PC has run the checks. Null in `peer run`, whose work no other PC continues. */
  readonly pcId: PeerId | null;
  /** The shared settings of the other PCs. They can make this PC stricter. */
  readonly otherPcs: readonly SettingsDocument[];
}

export interface Reserve {
  readonly percent: number;
  /** The name of the PC that has set it, if this PC has not. */
  readonly borrowedFrom?: string;
}

/** This PC's own reserve wins, even if it is 0. */
export function reserveFor(
  { planReservePercent, otherPcs }: Pick<AttemptSettings, 'planReservePercent' | 'otherPcs'>,
  agent: string,
): Reserve {
  const other = planReservePercent === null ? findHighestReserve(otherPcs, agent) : null;
  if (other === null) return { percent: planReservePercent ?? 0 };
  return { percent: other.settings.planReservePercent ?? 0, borrowedFrom: other.name };
}
