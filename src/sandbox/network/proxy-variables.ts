const names = ['HTTP_PROXY', 'HTTPS_PROXY', 'ALL_PROXY', 'http_proxy', 'https_proxy', 'all_proxy'];
const exceptions = ['NO_PROXY', 'no_proxy'];
/** Yarn 2 and later read only their own. */
const yarnNames = ['YARN_HTTP_PROXY', 'YARN_HTTPS_PROXY'];

/** All that `proxyVariables` sets. */
export const proxyVariableNames: readonly string[] = [...names, ...exceptions, 'NODE_USE_ENV_PROXY'];

/** Sends a program to this proxy, except for connections within the sandbox. */
export const proxyVariables = (url: string): Readonly<Record<string, string>> => ({
  ...Object.fromEntries(names.map((name) => [name, url])),
  ...Object.fromEntries(exceptions.map((name) => [name, 'localhost,127.0.0.1,::1'])),
  NODE_USE_ENV_PROXY: '1',
});

/** The same for the build tools that ignore the usual variables. */
export function buildToolVariables(url: string): Readonly<Record<string, string>> {
  const { hostname, port } = new URL(url);
  const java = ['http', 'https'].map((scheme) => `-D${scheme}.proxyHost=${hostname} -D${scheme}.proxyPort=${port}`);
  return {
    ...Object.fromEntries(yarnNames.map((name) => [name, url])),
    MAVEN_OPTS: java.join(' '),
    GRADLE_OPTS: java.join(' '),
  };
}
