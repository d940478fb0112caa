// Package languages runs the Python, Java and Node code of docs/recipes/other-languages.md against
// PostgreSQL and `ebb up`. Each program in testdata only serves the page's functions over HTTP.
//
// The test installs libraries from PyPI, Maven Central and npm, so it requires the build tag
// languages, which `make examples` passes.
//
// This package is not a supported API, and can change in any release.
package languages
