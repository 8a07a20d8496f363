import { randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  decodeJoinCode,
  encodeKeyJoinCode,
  type MeshCredentials,
  parseKeyPayload,
} from '../../../src/peer/home/join-code.ts';

const mesh: MeshCredentials = { name: 'home', key: randomBytes(32), addresses: ['/ip4/192.168.1.20/tcp/4001'] };
const parseJoinCode = (text: string): MeshCredentials => parseKeyPayload(decodeJoinCode(text).payload);
const hex = (key: Uint8Array): string => Buffer.from(key).toString('hex');
const same = (a: MeshCredentials, b: MeshCredentials): void => {
  expect({ ...a, key: hex(a.key) }).toEqual({ ...b, key: hex(b.key) });
};
const refused = (message: RegExp) =>
  expect.objectContaining({ name: 'HomeError', code: 'bad-join-code', message: expect.stringMatching(message) });

describe('join codes', () => {
  test('contain the mesh, whatever its name', async () => {
    const meshes = fc.record({
      name: fc.string({ minLength: 1, maxLength: 100, unit: 'grapheme' }).filter((name) => name.length <= 100),
      key: fc.uint8Array({ minLength: 32, maxLength: 32 }),
      addresses: fc.array(fc.string({ minLength: 1, maxLength: 100 }), { maxLength: 16 }),
    });
    await fc.assert(fc.property(meshes, (any) => same(parseJoinCode(encodeKeyJoinCode(any)), any)));
  });

  test('fit on a line and need no quoting in a shell', () => {
    expect(encodeKeyJoinCode(mesh, [])).toMatch(/^im1-[\w-]{40,80}$/);
  });

  test('contain the given addresses instead of the stored ones, as many as a reader accepts', () => {
    const many = Array.from({ length: 40 }, (_, port) => `/ip4/10.0.0.1/tcp/${port}`);
    expect(parseJoinCode(encodeKeyJoinCode(mesh, many)).addresses).toEqual(many.slice(0, 16));
    expect(parseJoinCode(encodeKeyJoinCode(mesh, [])).addresses).toEqual([]);
  });

  test('survive line breaks and surrounding blanks', () => {
    const code = encodeKeyJoinCode(mesh);
    same(parseJoinCode(`  ${code.slice(0, 20)}\n ${code.slice(20, 50)}\r\n${code.slice(50)}\t\n`), mesh);
  });

  test('reveal any single wrong, missing, doubled or swapped character', () => {
    const code = encodeKeyJoinCode(mesh);
    for (let at = 'im1-'.length; at < code.length - 1; at++) {
      const [here, next] = [code.charAt(at), code.charAt(at + 1)];
      const wrong = here === 'A' ? 'B' : 'A';
      const slips = [wrong, '', here + here, ...(here === next ? [] : [next + here])];
      for (const slip of slips) {
        const rest = code.slice(at + (slip === next + here && here !== next ? 2 : 1));
        const typed = code.slice(0, at) + slip + rest;
        if (typed === code) continue;
        expect(() => parseJoinCode(typed), typed).toThrow(refused(/mistyped or cut short: copy everything/));
      }
    }
  });

  test('of another version and invalid texts are distinguished from a typing error', () => {
    expect(() => parseJoinCode('im3-abcdef')).toThrow(refused(/another version \(3\)/));
    for (const text of ['', 'hello', hex(mesh.key), 'https://example.org', '-im1-x']) {
      expect(() => parseJoinCode(text)).toThrow(refused(/begins with im2- or im1-: run `peer invite`/));
    }
    expect(() => parseJoinCode('im1-')).toThrow(refused(/mistyped/));
    expect(() => parseJoinCode(`${encodeKeyJoinCode(mesh)}.`)).toThrow(refused(/mistyped/));
  });

  test('do not appear in error messages', () => {
    const code = encodeKeyJoinCode(mesh);
    expect(() => parseJoinCode(code.slice(0, -1))).toThrow(
      expect.not.objectContaining({ message: expect.stringContaining(code.slice(4, 20)) }),
    );
  });
});
