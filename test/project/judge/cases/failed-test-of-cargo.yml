# The pull request names the test.
files: { Cargo.toml: '', src/lib.rs: '' }
change: { src/lib.rs: new }
onChange:
  cargo test --workspace:
    exit: 101
    output: "test cart::adds_tax ... FAILED\ntest result: FAILED. 19 passed; 1 failed; 0 ignored"
onStart:
  cargo test --workspace: 'test result: ok. 20 passed; 0 failed; 0 ignored'
