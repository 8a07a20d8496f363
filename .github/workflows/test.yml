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
  ubuntu:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          # Tests build the released versions from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - uses: ./.github/actions/set-up-sandbox
      - run: npm ci
      - name: Check the sandbox as an ordinary user
        run: node scripts/check-doctor.ts sandbox self-test
      - name: Check a clean clone
        # As root, the script installs the programs that its tests need.
        run: sudo env "PATH=$PATH" .ci/run
      - run: npm run test:sandbox-runtime
        if: ${{ !cancelled() }}

  macos:
    strategy:
      fail-fast: false
      matrix:
        sandbox: [none, sandbox-runtime]
    runs-on: macos-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci
      - run: npm install -g @anthropic-ai/sandbox-runtime@0.0.84
        if: matrix.sandbox == 'sandbox-runtime'
      - name: Run the doctor's self-test
        run: node scripts/check-doctor.ts self-test ${{ matrix.sandbox == 'sandbox-runtime' && 'sandbox' || '' }}
      - run: npm run demo
        if: ${{ !cancelled() }}
      - name: Take a task to its end with the real Codex and Claude Code
        run: npm run test:codex -- without-sandbox
        if: ${{ !cancelled() && matrix.sandbox == 'none' }}
      - run: npm test
        if: ${{ !cancelled() && matrix.sandbox == 'none' }}
      - run: npm run test:sandbox-runtime
        if: ${{ !cancelled() && matrix.sandbox == 'sandbox-runtime' }}

  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        piece: [1, 2, 3, 4, 5, 6, 7, 8]
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - uses: ./.github/actions/set-up-sandbox
      - name: Run one piece of the long run
        run: sudo env "PATH=$PATH" .ci/run --long --shard ${{ matrix.piece }}/${{ strategy.job-total }}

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
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - uses: ./.github/actions/set-up-sandbox
      - name: Install the programs that the tests need
        run: |
          sudo apt-get install -y podman podman-compose
          micromamba create -y -q -p "$RUNNER_TEMP/forge" -c conda-forge gitea
          echo "TOOLCHAINS=$RUNNER_TEMP/forge/bin" >>"$GITHUB_ENV"
      - run: npm ci
      - run: npm run test:${{ matrix.suite }}
