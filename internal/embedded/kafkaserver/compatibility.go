package kafkaserver

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/ebbline/ebb/schemas"
)

// parseSchema parses the schema in a request. If it is invalid, parseSchema writes an error
// response and returns false.
func (r *SchemaRegistry) parseSchema(w http.ResponseWriter, req *http.Request) (s sr.Schema, ok bool) {
	err := json.NewDecoder(req.Body).Decode(&s)
	if err == nil && s.Type != sr.TypeAvro {
		err = fmt.Errorf("unsupported schema type %s: only Avro is supported", s.Type)
	}
	var source schemas.Source
	if err == nil {
		source, err = r.source(s)
	}
	if err == nil {
		err = schemas.Validate(source)
	}
	if err != nil {
		response(w, http.StatusUnprocessableEntity, rejection{42201, "invalid schema: " + err.Error()})
	}
	return s, err == nil
}

// conflict checks schema against every version of the subject and returns the reason it is
// incompatible, or "".
func (r *SchemaRegistry) conflict(subject string, versions []sr.SubjectSchema, schema sr.Schema) string {
	if slices.ContainsFunc(versions, func(v sr.SubjectSchema) bool { return v.Schema.Schema == schema.Schema }) {
		return ""
	}
	now, err := r.source(schema)
	for _, v := range slices.Backward(versions) {
		var before schemas.Source
		if err == nil {
			before, err = r.source(v.Schema)
		}
		if err == nil {
			err = schemas.CanRead(now, before)
		}
		if err == nil {
			err = schemas.CanRead(before, now)
		}
		if err != nil {
			return fmt.Sprintf("the schema is incompatible with version %d of subject %q: %v", v.Version, subject, err)
		}
	}
	return ""
}

// versions returns the schemas of a subject, oldest first.
func (r *SchemaRegistry) versions(subject string) (all []sr.SubjectSchema) {
	for {
		s, ok := r.memory.GetSchema(subject, len(all)+1)
		if !ok {
			return all
		}
		all = append(all, s)
	}
}

// source returns a schema with its transitive references. There are no cycles, because a schema can
// refer only to older ones.
func (r *SchemaRegistry) source(s sr.Schema) (schemas.Source, error) {
	out := schemas.Source{Text: s.Schema}
	for _, ref := range s.References {
		found, ok := r.memory.GetSchema(ref.Subject, ref.Version)
		if !ok {
			return out, fmt.Errorf("the referenced version %d of subject %q does not exist", ref.Version, ref.Subject)
		}
		needs, err := r.source(found.Schema)
		if err != nil {
			return out, err
		}
		for _, text := range append(needs.References, needs.Text) {
			if !slices.Contains(out.References, text) {
				out.References = append(out.References, text)
			}
		}
	}
	return out, nil
}
