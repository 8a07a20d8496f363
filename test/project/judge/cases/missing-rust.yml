# The change asks for a newer toolchain, and is not blamed for it.
files: { Cargo.toml: '[package]', src/lib.rs: '' }
change: { rust-toolchain: 1.91.0 }
onChange:
  cargo test --workspace:
    exit: 1
    output: |
      info: syncing channel updates for '1.91.0-x86_64-unknown-linux-gnu'
      error: could not create component directory: Read-only file system (os error 30)
