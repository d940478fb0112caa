// Package jsonschema holds the JSON Schemas of destination, source, test and flow files, for editors.
//
// They are generated from the parsers and the reference documentation:
//
//	go test ./internal/destinations/config -run Reference -update
//
// This package is not a supported API, and can change in any release.
package jsonschema

import "embed"

// Files holds destination.json, source.json, test.json and flow.json.
//
//go:embed *.json
var Files embed.FS

// Dir is the directory of the schemas in this repository, and in a project from `ebb init --schemas`.
const Dir = "schemas/jsonschema"

// Modeline returns the comment that selects a schema for a YAML file in a top-level directory of a
// project. kind is "destination", "source", "test" or "flow".
func Modeline(kind string) string {
	return "# yaml-language-server: $schema=../" + Dir + "/" + kind + ".json\n"
}
