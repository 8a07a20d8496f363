name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          # Tests build the released versions from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - uses: mamba-org/setup-micromamba@v2
        if: runner.os == 'Linux'
      - name: Check a clean clone
        if: runner.os == 'Linux'
        # As root, the script installs the programs that its tests need.
        run: |
          sudo apt-get update
          sudo apt-get install -y bubblewrap socat ripgrep
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          sudo env "PATH=$PATH" .ci/run
      - run: npm ci
      - run: npm run check && npm test && npm run demo
        if: runner.os == 'macOS'
      - run: npm run test:sandbox-runtime
        if: ${{ !cancelled() }}

  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        piece: [1, 2, 3, 4, 5, 6, 7, 8]
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - uses: mamba-org/setup-micromamba@v2
      - name: Run one piece of the long run
        run: |
          sudo apt-get update
          sudo apt-get install -y bubblewrap socat ripgrep
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          sudo env "PATH=$PATH" .ci/run --long --shard ${{ matrix.piece }}/${{ strategy.job-total }}

  suites:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        # The agents talk to scripted model APIs, so no suite needs a secret.
        suite: [claude-code, codex, acp, renovate, containers, soak]
    runs-on: ubuntu-latest
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - uses: mamba-org/setup-micromamba@v2
      - name: Install the programs that the tests need
        run: |
          sudo apt-get update
          sudo apt-get install -y bubblewrap socat ripgrep podman podman-compose
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          micromamba create -y -q -p "$RUNNER_TEMP/forge" -c conda-forge gitea
          echo "TOOLCHAINS=$RUNNER_TEMP/forge/bin" >>"$GITHUB_ENV"
      - run: npm ci
      - run: npm run test:${{ matrix.suite }}
