files: { Makefile: "check:\n\t./look-at-it", src/price.js: a }
change: { src/price.js: b }
onChange: { make check: '' }
