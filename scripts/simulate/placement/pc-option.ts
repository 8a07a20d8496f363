/** Reads and writes the value of `--pc`: a name, specialties and settings, such as `tower:backend:capacity=2,speed=2`. */
import { InvalidArgumentError } from 'commander';
import { parseSpecialties } from '../../../src/peer/home/settings/flag-parsers.ts';
import type { Pc } from '../../../test/sim/result.ts';
import { peerIdOf } from '../../../test/sim/world.ts';
import { wholeNumber } from '../values.ts';

const example = 'tower:backend:capacity=2,speed=2';

/** Adds a PC to those of the earlier options. */
export function parsePc(text: string, earlier: readonly Pc[] = []): readonly Pc[] {
  const [name = '', specialties = '', settings = '', ...rest] = text.split(':');
  if (!/^[A-Za-z][\w-]{0,29}$/.test(name) || rest.length > 0)
    throw new InvalidArgumentError(`expected a name, specialties and settings, such as ${example}`);
  // The virtual network derives a peer's id from its name, in an alphabet without some letters.
  const namesake = earlier.find((pc) => peerIdOf(pc.name) === peerIdOf(name));
  if (namesake !== undefined) throw new InvalidArgumentError(`expected a name that differs more from ${namesake.name}`);
  if (/\bunfit\b|=/.test(specialties))
    throw new InvalidArgumentError(
      `expected the specialties before the settings, such as ${name}:general:${specialties}`,
    );
  const pc = {
    name,
    specialties: specialties === '' ? ['general'] : parseSpecialties(specialties),
    capacity: 1,
    speed: 1,
  };
  return [...earlier, settings.split(',').filter(Boolean).reduce(applySetting, pc)];
}

function applySetting(pc: Pc, setting: string): Pc {
  const [key, value = ''] = setting.split('=');
  if (key === 'capacity') return { ...pc, capacity: wholeNumber(1, 100)(value) };
  if (key === 'speed') return { ...pc, speed: parseSpeed(value) };
  if (setting === 'unfit') return { ...pc, lacks: 'tests' };
  throw new InvalidArgumentError('expected the settings capacity=N, speed=N or unfit, separated by commas');
}

function parseSpeed(text: string): number {
  const speed = Number(text);
  if (!(speed >= 0.1 && speed <= 100)) throw new InvalidArgumentError('expected a speed from 0.1 to 100');
  return speed;
}

export const formatPc = ({ name, specialties, capacity, speed, lacks }: Pc): string =>
  `${name}:${specialties.join(',')}:capacity=${capacity},speed=${speed}${lacks === undefined ? '' : ',unfit'}`;
