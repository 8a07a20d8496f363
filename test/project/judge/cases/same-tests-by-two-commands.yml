# The Makefile runs the tests for the C file. They count once.
files: { pytest.ini: '', Makefile: "test:\n\tpytest -q" }
change: { a.py: '', b.c: '' }
onChange: &endings
  pytest: &docker
    exit: 1
    output: |
      E   docker.errors.DockerException: Error while fetching server API version: ('Connection aborted.', FileNotFoundError(2, 'No such file or directory'))
      ERROR tests/test_db.py::test_saves - docker.errors.DockerException
      40 passed, 1 error in 9.1s
  make test: *docker
onStart: *endings
