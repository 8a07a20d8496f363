# A compiler's error is not flaky, so the warning comes after the first failure.
files: { Cargo.toml: '[package]', src/lib.rs: '', tests/a.rs: '' }
change: { src/lib.rs: new, tests/a.rs: new }
onStart: &base
  cargo test --workspace: 'test result: ok. 5 passed; 0 failed; 0 ignored'
remembered: *base
onOldTests:
  - cargo test --workspace: { exit: 101, output: "error[E0061]: this function takes 2 arguments\n --> tests/a.rs:3:5" }
