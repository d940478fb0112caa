package main

// schemaCacheFlag holds the flags for services that publish events.
type schemaCacheFlag struct {
	SchemaFile string `help:"Cache file for schema registry responses. Allows startup while the registry is unavailable." env:"EBB_SCHEMA_FILE" placeholder:"FILE" type:"path"`
}

// withSchemaFile returns w with the schema cache file set.
func (p schemaCacheFlag) withSchemaFile(w connFlags) connFlags {
	w.schemaFile = p.SchemaFile
	return w
}
