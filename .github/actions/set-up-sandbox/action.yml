name: Set up the sandbox
description: Installs bubblewrap on Ubuntu, and permits it in the way that the manual gives to users.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        sudo apt-get update
        sudo apt-get install -y bubblewrap socat ripgrep
        sed -n '/^## AppArmor on Ubuntu$/,/^```$/p' docs/reference/sandbox.md | sed '1,/^```sh/d; $d' | bash
