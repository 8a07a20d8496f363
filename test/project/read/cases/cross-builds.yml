# Only the plain Linux entry runs.
files: { Cargo.toml: '' }
ci:
  test:
    runs-on: ${{ matrix.os }}
    strategy:
      matrix:
        include:
          - { os: ubuntu-latest, target: aarch64-unknown-linux-gnu }
          - { os: ubuntu-latest }
          - { os: windows-latest }
    steps:
      - { if: matrix.target, run: cargo install cross }
      - cargo test --workspace ${{ matrix.target }}
change: { src/lib.rs: '' }
