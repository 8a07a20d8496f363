/**
 * Hides the machine's git configuration from the tests and their peers. A setting such as `safe.directory = *` or
 * `commit.gpgsign` would change their results. A test that needs a user's configuration sets GIT_CONFIG_GLOBAL itself.
 */
export const noMachineGitConfig = { GIT_CONFIG_NOSYSTEM: '1', GIT_CONFIG_GLOBAL: '/nonexistent/gitconfig' };
