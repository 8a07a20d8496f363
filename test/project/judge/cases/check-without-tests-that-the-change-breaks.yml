files: { Makefile: "check:\n\truff check .", price.py: a }
change: { price.py: b }
onChange:
  make check: { exit: 1, output: 'price.py:1:8: F401 `os` imported but unused' }
onStart: { make check: '' }
