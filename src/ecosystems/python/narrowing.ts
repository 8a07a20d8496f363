/** A file on pytest's command line would override `--ignore` and `testpaths`. So a plugin leaves out the other files. */
import { posix } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import type { Narrowing } from '../ecosystem.ts';

/**
 * pytest collects a file on its command line without asking `pytest_ignore_collect`. pytest 7 needs a package's `__init__.py`.
 * pytest still loads such a file, and the `conftest.py` of every folder. If one of those skips, that is not a test of the change.
 * A plugin that splits the suite would put other tests into this group, so the run then fails, and the whole suite runs.
 */
const toPlugin = (paths: readonly string[]): string => `import os, pytest
WANTED = {os.path.realpath(os.path.join(os.environ["PEER_NARROW_FROM"], path)) for path in ${JSON.stringify(paths)}}
def pytest_configure(config):
    if any(config.getoption(name, None) not in (None, 1) for name in ("--splits", "--num-shards", "--test-group-count")):
        raise pytest.UsageError("a suite that is split into groups runs as a whole")
def pytest_ignore_collect(collection_path):
    if collection_path.is_file() and collection_path.name != "__init__.py" and os.path.realpath(collection_path) not in WANTED:
        return True
@pytest.hookimpl(hookwrapper=True)
def pytest_make_collect_report(collector):
    report, path = (yield).get_result(), os.path.realpath(collector.path)
    if report.skipped and not any(one == path or one.startswith(path + os.sep) for one in WANTED):
        report.outcome, report.longrepr = "passed", None
def pytest_collection_modifyitems(items):
    items[:] = [item for item in items if os.path.realpath(item.path) in WANTED]
`;

export const pytestNarrowing: Narrowing = {
  caseFiles: /(?:^|\/)(?:test_[^/]*|[^/]*_test)\.py$/,
  runners: /^(?:\S+ run (?:\S+ )*?)?(?:\S*python[\d.]* (?:-\S+ )*)?(?<!--with )(?:\S*\/)?py\.?test(?: |$)/,
  narrow: async ({ script, folder, paths }) =>
    [
      'peer_plugins=$(mktemp -d)',
      `printf %s ${shellQuote(toPlugin(paths.map((path) => posix.relative(folder, path))))} > "$peer_plugins/peer_narrow.py"`,
      `export PEER_NARROW_FROM="$PWD" PYTEST_PLUGINS="\${PYTEST_PLUGINS:+$PYTEST_PLUGINS,}peer_narrow"`,
      `export PYTHONPATH="\${PYTHONPATH:+$PYTHONPATH:}$peer_plugins"`,
      script,
    ].join('\n'),
};
