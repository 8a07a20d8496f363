const proxyUrlVariables = ['HTTP_PROXY', 'HTTPS_PROXY', 'ALL_PROXY', 'http_proxy', 'https_proxy', 'all_proxy'];
const noProxyVariables = ['NO_PROXY', 'no_proxy'];
/** Yarn 2 and later read only their own variables. */
const yarnProxyVariables = ['YARN_HTTP_PROXY', 'YARN_HTTPS_PROXY'];

const mavenSwitches = ['connector.http', 'transport.apache'].map((name) => `-Daether.${name}.useSystemProperties=true`);

export const proxyVariableNames: readonly string[] = [...proxyUrlVariables, ...noProxyVariables, 'NODE_USE_ENV_PROXY'];

/** Returns environment variables that route all traffic through this proxy, except loopback traffic in the sandbox. */
export const proxyVariables = (url: string): Readonly<Record<string, string>> => ({
  ...Object.fromEntries(proxyUrlVariables.map((name) => [name, url])),
  ...Object.fromEntries(noProxyVariables.map((name) => [name, 'localhost,127.0.0.1,::1'])),
  NODE_USE_ENV_PROXY: '1',
});

export function proxyVariablesForBuildTools(url: string): Readonly<Record<string, string>> {
  const { hostname, port } = new URL(url);
  const javaOptions = ['http', 'https'].map(
    (scheme) => `-D${scheme}.proxyHost=${hostname} -D${scheme}.proxyPort=${port}`,
  );
  return {
    ...Object.fromEntries(yarnProxyVariables.map((name) => [name, url])),
    // Without these switches, the resolver of Maven 3.9 and that of 3.10 ignore Java's proxy.
    MAVEN_OPTS: [...javaOptions, ...mavenSwitches].join(' '),
    GRADLE_OPTS: javaOptions.join(' '),
  };
}
