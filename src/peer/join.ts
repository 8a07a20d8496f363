import { clipped, printable } from '../base/console-text.ts';
import { usageError } from '../base/exit.ts';
import { natText } from '../base/systems/wsl.ts';
import { toMultiaddr } from './home/address.ts';
import { HomeError } from './home/errors.ts';
import type { Home } from './home/home.ts';
import { loadIdentity } from './home/identity.ts';
import { type MeshCredentials, maxAddresses, meshIn, readJoinCode } from './home/join-code.ts';
import { joinMesh } from './home/mesh.ts';
import { isDialable } from './network/address.ts';
import { takesConnection } from './network/dialing/probe.ts';
import { knock } from './network/door/door.ts';
import { type Invitation, invitationIn } from './network/door/invitation.ts';
import { parseAnswer, requestBytes } from './network/door/messages.ts';

/**
 * Joins the mesh of a join code. An invitation is shown to the peer that has made it, which hands over the key.
 * `address` leads to that peer where its own addresses do not, and is kept with them.
 * @throws HomeError `bad-join-code`, `no-answer`, `other-mesh`.
 */
export async function join(home: Home, code: string, name: string, address?: string): ReturnType<typeof joinMesh> {
  const { kind, payload } = readJoinCode(code);
  const given = address === undefined ? [] : [dialable(address)];
  const withGiven = <T extends Pick<Invitation, 'addresses'>>(found: T): T => ({
    ...found,
    addresses: [...new Set([...given, ...found.addresses])].slice(0, maxAddresses),
  });
  if (kind === 'im1') return joinMesh(home, withGiven(meshIn(payload)));
  return joinMesh(home, await accept(home, withGiven(invitationIn(payload)), name));
}

function dialable(text: string): string {
  const address = toMultiaddr(text).replace(/\/p2p\/\w+$/, '');
  if (isDialable(address)) return address;
  throw usageError(
    `--address '${clipped(printable(text), 60)}' is not valid: expected an address such as 192.168.1.10:4001`,
  );
}

async function accept(home: Home, invitation: Invitation, name: string): Promise<MeshCredentials> {
  const { secret, inviter, addresses } = invitation;
  const { privateKey } = await loadIdentity(home);
  const call = {
    key: secret,
    privateKey,
    request: () => requestBytes({ name, members: [], key: null }),
    expected: inviter,
  };
  try {
    const { answer } = await Promise.any(addresses.map((address) => knock(address, call)));
    const { key, members, mesh } = parseAnswer(answer) ?? {};
    if (!key || !members || !mesh) throw new Error('it gave another answer');
    return { ...mesh, ...key, members, addresses: addresses.map((address) => `${address}/p2p/${inviter}`) };
  } catch (cause) {
    throw await whyNot(addresses, cause);
  }
}

async function whyNot(addresses: readonly string[], cause: unknown): Promise<HomeError> {
  const again = 'run `peer invite` there again';
  if (await takesConnection(addresses)) {
    const message = `the join code has expired, or was already used: ${again}`;
    return new HomeError('bad-join-code', 'the join code', message, { cause });
  }
  // WSL takes its addresses from 172.16.0.0/12. The PC that joins may run any system.
  const mayBeWsl = addresses.some((address) => /^\/ip4\/172\.(?:1[6-9]|2\d|3[01])\./.test(address));
  const hint = mayBeWsl ? `. If it runs in WSL: ${natText}` : '';
  const where = addresses.join(', ');
  const message = `the PC with the code does not answer at ${where}: check that its peer runs, and that a firewall lets this PC through${hint}`;
  return new HomeError('no-answer', where, message, { cause });
}
