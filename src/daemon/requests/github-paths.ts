/** Control API paths that github.ts serves. */
export const gitHubRoutePaths = {
  issue: '/api/github/issue',
  place: '/api/github/place',
  login: '/api/github/login',
  rights: '/api/github/rights',
} as const;
