# The edited test fails on the old code, and as many tests are skipped there. So it has run.
files: { Cargo.toml: '', tests/a.rs: '' }
change: { src/a.rs: '', tests/a.rs: new }
onStart: { cargo test --workspace: 'test result: ok. 4 passed; 0 failed; 2 ignored' }
onProof:
  cargo test --workspace: { exit: 101, output: "test a ... FAILED\ntest result: FAILED. 3 passed; 1 failed; 2 ignored" }
