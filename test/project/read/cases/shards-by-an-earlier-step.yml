files: { Makefile: 'test:' }
ci:
  ci:
    strategy: { matrix: { n: [1, 2] } }
    steps: ['echo "PART=${{ matrix.n }}" >> $GITHUB_ENV', make test]
change: { a.c: '' }
