/**
 * Every release, in order. This version must open the state folders of all, and share a mesh with the latest. Seven releases
 * had the version 0.1.0, so those are named by commit.
 */
export const commits = {
  f9048fa5: 'f9048fa57bdc5bc888439be3fb1c85dd26a82b5f',
  '92942b66': '92942b661b067afd2411b8442a54965c368fae11',
  '366a1b9d': '366a1b9d44edb359afb2ed7b182f65af675de56f',
  '479453b2': '479453b2d3bb7c146cdd6a9f0e2b8c6cada691dc',
  '192c3951': '192c3951dc84737ae504f6f1201073388b4c02c3',
  '2f178904': '2f178904401ca6cc07254e4606cdf718854d4824',
  '0a5c521f': '0a5c521f72a230fdad4d481b373779b2066d7111',
  '0.2.0': '0242a54f6de7eaeaaef2232612dfc50ba52d2fcb',
  '0.3.0': 'eb9a04c308164f43ba04b187107bbc7241590fb6',
  '0.4.0': '5f5ed4092788053714cfe1ea947c8568309228c1',
  '0.5.0': 'ea233dea5019535bc7714a157ea9e794a8fadcd0',
  '0.6.0': 'd83aed53f16e12f7019cf9d928cbf4527d18513e',
  '0.7.0': 'b5db66bb949dd572d31088a3ebc98350fb448fd9',
  '0.8.0': 'ad7494f1a4aa18fdbf334be158293c24a8a667c7',
  '0.9.0': '5380b69620ea0f9caa48b6521fd0ab983aced862',
  '0.10.0': 'e9a832813b0aa4c3a3309702840b260395ae9437',
  '0.11.0': '2fe3ecabe7b7886f657fe73b9ebe371a6a3197d4',
  '0.12.0': 'c4eabe0dca525c60324bc819987e085d566b66b9',
  '0.13.0': 'b60e1f3b132032d775278ce9ce7ab3e1984ae6cc',
  '0.14.0': '3d85ee84108050329001c03539f4a07225691ee9',
} as const;
export type Release = keyof typeof commits;
export const releases = Object.keys(commits) as readonly Release[];
export const latestRelease = releases.at(-1) as Release;
export const isBefore = (release: Release, other: Release): boolean =>
  releases.indexOf(release) < releases.indexOf(other);
