# The job that runs the own command says `stable`. Another job's older version does not count.
files: { go.mod: go 1.17, a_test.go: '' }
ci:
  legacy:
    steps: [{ uses: actions/setup-go@v5, with: { go-version: '1.24' } }, go test -run Old ./...]
  build:
    steps: [{ uses: actions/setup-go@v5, with: { go-version: stable } }, go test -v -race ./...]
change: { a.go: '' }
