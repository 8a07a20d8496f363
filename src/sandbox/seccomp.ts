/**
 * The seccomp filter that closes the kernel's keyring, where Kerberos and credential helpers keep their secrets. No
 * namespace hides the keyring of the peer's login session. Masking /proc/keys would break nested mounts of /proc.
 */
import { constants } from 'node:os';

/** The value `AUDIT_ARCH_*`, and the number of `add_key`. `request_key` and `keyctl` have the next two numbers. */
const architectures = {
  x86_64: [0xc000003e, 248],
  i386: [0x40000003, 286],
  aarch64: [0xc00000b7, 217],
  arm: [0x40000028, 309],
} as const;

/** The calls of the x32 ABI are those of x86-64 with this bit. */
const x32Bit = 0x40000000;

/** Offsets in `struct seccomp_data`. */
const [callNumberOffset, architectureOffset] = [0, 4];
const [allow, failWithErrno] = [0x7fff0000, 0x00050000];
const opcodes = { load: 0x20, and: 0x54, ifEqual: 0x15, ifAbove: 0x25, ifAtLeast: 0x35, return: 0x06 } as const;

/** One instruction of classic BPF. A condition skips `ifTrue` or `ifFalse` instructions. */
function instruction(opcode: keyof typeof opcodes, operand: number, ifTrue = 0, ifFalse = 0): Buffer {
  const bytes = Buffer.from([opcodes[opcode], 0, ifTrue, ifFalse, 0, 0, 0, 0]);
  bytes.writeUInt32LE(operand, 4);
  return bytes;
}

/** The keyring's calls fail with ENOSYS, as on a kernel without a keyring, which programs expect. */
export const keyringFilter: Buffer = Buffer.concat([
  ...Object.values(architectures).flatMap(([architecture, firstCall]) => [
    instruction('load', architectureOffset),
    instruction('ifEqual', architecture, 0, 5),
    instruction('load', callNumberOffset),
    instruction('and', ~x32Bit >>> 0),
    instruction('ifAtLeast', firstCall, 0, 2),
    instruction('ifAbove', firstCall + 2, 1, 0),
    instruction('return', failWithErrno | constants.errno.ENOSYS),
  ]),
  instruction('return', allow),
]);
