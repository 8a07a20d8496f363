import { expect, it } from 'vitest';
import { PageAuthenticator } from '../../../../src/peer/control/http/page/sign-in.ts';
import { FakeService } from '../fake-service.ts';
import { Served } from './served.ts';

it('a link signs in once, and only for ten minutes', () => {
  const signIns = new PageAuthenticator('a secret token');
  const [first, second] = [signIns.createCode(0), signIns.createCode(0)];
  expect(signIns.redeemCode(first, 599_000)).toBe(true);
  expect(signIns.redeemCode(first, 599_000)).toBe(false);
  expect(signIns.redeemCode(second, 600_000)).toBe(false);
  expect(signIns.redeemCode('', 0)).toBe(false);
});

it('what a signed-in device keeps does not reveal the token, and ends with it', () => {
  const { sessionCookie } = new PageAuthenticator('a secret token');
  expect(sessionCookie).not.toContain('secret');
  expect(new PageAuthenticator('a secret token').isSignedIn(sessionCookie)).toBe(true);
  expect(new PageAuthenticator('another token').isSignedIn(sessionCookie)).toBe(false);
  expect(new PageAuthenticator('a secret token').isSignedIn(undefined)).toBe(false);
});

it.each([
  ['with a length', (text: string) => text],
  ['in chunks', (text: string) => new Blob([text]).stream()],
])('the sign-in refuses a large form %s', async (_, bodyOf) => {
  await using served = await Served.start(new FakeService());
  const request = { method: 'POST', body: bodyOf('a'.repeat(10_000)), duplex: 'half' } as const;
  expect((await fetch(`${served.url}/sign-in`, request)).status).toBe(413);
});
