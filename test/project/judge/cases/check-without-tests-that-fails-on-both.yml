# It is an ordinary check, so its old failure makes no draft.
files: { Makefile: "check:\n\truff check .", price.py: a }
change: { price.py: b }
onChange: &endings
  make check: { exit: 1, output: 'old.py:1:8: F401 `os` imported but unused' }
onStart: *endings
