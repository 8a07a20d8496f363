name: Bug report
description: Report something that does not work as documented.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Do not report a vulnerability here. Use **Report a vulnerability** on the Security tab instead.
        This issue is public, so remove tokens, keys and private code from everything that you paste.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Copy the exact message from the terminal, the web page or the pull request.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: List the commands, labels and comments in order. Link to a public repository if you can.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `peer --version`. If your PCs differ, paste the `versions` line of `peer status`.
    validations:
      required: true
  - type: input
    id: setup
    attributes:
      label: Operating system, agent and git server
      placeholder: Ubuntu 24.04, Claude Code, github.com
    validations:
      required: true
  - type: textarea
    id: diagnostics
    attributes:
      label: Diagnostics
      description: The output of `peer doctor`. For a problem with one task, add `peer task ID` and the end of `peer logs ID`.
      render: text
