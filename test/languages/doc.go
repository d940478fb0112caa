// Package languages runs the Python, Java and Node programs of examples/other-languages against
// PostgreSQL and `ebb up`, with the commands of that example's README.
//
// The test installs libraries from PyPI, Maven Central and npm, so it requires the build tag
// languages, which `make examples` passes.
//
// This package is not a supported API, and can change in any release.
package languages
