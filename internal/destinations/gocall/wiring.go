package gocall

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/parse/jsondoc"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/saga"
)

// CheckFile checks the wiring of the handler to its destination file: the optional methods, the input, and
// what the file reads from the output. The error is a *yamlfile.Problems.
func (h Handler) CheckFile(file *config.Spec) error {
	w := &wiring{handler: h, file: file}
	w.checkMethods()
	w.checkInput()
	w.checkCallbackID("callback", file.Call(saga.Do, 0), h.Out)
	w.checkCallbackID("undo.callback", file.Undo(0), reflect.TypeFor[PendingUndo]())
	w.checkRedactedPaths()
	w.checkRedactedPending()
	return yamlfile.AsError(w.problems)
}

// CheckInput is like CheckFile, but checks only the input.
func (h Handler) CheckInput(file *config.Spec) error {
	w := &wiring{handler: h, file: file}
	w.checkInput()
	return yamlfile.AsError(w.problems)
}

// MissingInput returns the paths of the required fields that the input of a file may lack. It cannot know those of an input that
// is copied from the event.
func (h Handler) MissingInput(file *config.Spec) []string {
	w := &wiring{handler: h, file: file}
	w.checkInput()
	return w.missing
}

// CheckReaders checks that the handler's output has every field that the destinations in set read from it.
// file is the handler's own. The error is a *yamlfile.Problems.
func (h Handler) CheckReaders(file *config.Spec, set []*config.Spec) error {
	if file.Call(saga.Do, 0).Callback.HasResult() { // the output may be a payload, which has fields of its own
		return nil
	}
	var problems []yamlfile.Problem
	for _, reader := range set {
		w := &wiring{handler: h, file: reader}
		for _, ref := range reader.ReadFrom(file.Name) {
			steps, _ := ref.Path.Simple()
			w.checkRead(ref.Pos, ref.Path.String(), steps, h.Out)
		}
		problems = append(problems, w.problems...)
	}
	return yamlfile.AsError(problems)
}

// wiring collects the places where a file does not fit a handler.
type wiring struct {
	handler  Handler
	file     *config.Spec
	problems []yamlfile.Problem
	missing  []string // see [Handler.MissingInput]
}

func (w *wiring) add(pos yamlfile.Pos, message, suggestion string) {
	w.problems = append(w.problems, yamlfile.ProblemAt(w.file.File, pos, message, suggestion))
}

// keyPos returns the position of the top-level key that a key path starts with.
func (w *wiring) keyPos(keyPath string) yamlfile.Pos {
	key, _, _ := strings.Cut(keyPath, ".")
	return w.file.KeyPos(key)
}

// checkMethods requires the file to mention each optional method that the handler has, because other processes
// decide by the file. A method that the file turns off may remain for the steps of earlier versions.
func (w *wiring) checkMethods() {
	do := w.file.Call(saga.Do, 0)
	w.checkMethod("Find", w.handler.Find, "find", do.Lookup != nil)
	w.checkMethod("Poll", w.handler.Poll, "poll", do.Poll != nil)
	w.checkMethod("Abort", w.handler.Abort, "abort", do.Abort.Mode() == saga.AbortDue)
	undo := w.file.Undo(0)
	if undo == nil {
		return
	}
	if w.handler.Undo == nil && !undo.ByKey {
		w.add(w.keyPos("undo"), "the file expects an undo, but the handler does not implement Undo",
			"add that method; set undo to none only if the call's effect may remain after a cancel")
	}
	w.checkMethod("FindUndo", w.handler.FindUndo, "undo.find", undo.Lookup != nil)
	w.checkMethod("PollUndo", w.handler.PollUndo, "undo.poll", undo.Poll != nil)
	w.checkMethod("UndoByKey", w.handler.UndoByKey, "undo.by_key", undo.ByKey)
}

func (w *wiring) checkMethod(name string, method Func, keyPath string, declared bool) {
	switch {
	case method != nil && !w.file.HasKey(keyPath):
		w.add(w.keyPos(keyPath), "the handler implements "+name+", but the file does not declare it", "set "+keyPath+" to true")
	case method == nil && declared:
		w.add(w.keyPos(keyPath), keyPath+" is set, but the handler does not implement "+name, "add that method, or remove "+keyPath)
	}
}

// slot is a place in the input, with the Go field or element that receives it.
type slot struct {
	field
	path string
	pos  yamlfile.Pos
}

func (w *wiring) checkInput() {
	if w.handler.In == nil {
		return
	}
	root := slot{field: field{typ: w.handler.In}, path: "input", pos: w.file.KeyPos("input")}
	w.checkValue(root, *w.file.Call(saga.Do, 0).Body)
}

func (w *wiring) checkValue(at slot, v config.Value) {
	t := indirect(at.typ)
	switch {
	case v.Kind == 0: // a value in a map literal
	case v.Kind == config.ValueRaw || v.Kind == config.ValueText:
		w.checkScalar(at, v)
		if e := v.Text.Whole(); e != nil {
			for _, object := range e.Objects() {
				w.checkObject(at, object)
			}
		}
	case isOpaque(t):
	case v.Kind == config.ValueList && isList(t):
		for i, item := range v.Items {
			w.checkValue(slot{field{typ: t.Elem()}, fmt.Sprintf("%s[%d]", at.path, i), at.pos}, item)
		}
	case v.Kind == config.ValueList:
		w.addMismatch(at, "a list")
	case t.Kind() == reflect.Struct:
		w.checkStruct(at, v.Fields, t)
	case t.Kind() == reflect.Map:
		for _, key := range v.Fields {
			w.checkValue(slot{field{typ: t.Elem()}, at.path + "." + key.Name, key.Pos}, key.Value)
		}
	default:
		w.addMismatch(at, "a mapping")
	}
}

// checkObject checks the keys of a map literal in the expression that fills a slot.
func (w *wiring) checkObject(at slot, object expr.Object) {
	for _, step := range object.Steps {
		t := indirect(at.typ)
		switch {
		case isOpaque(t):
			return
		case isList(t) || t.Kind() == reflect.Map:
			at = slot{field{typ: t.Elem()}, at.path + "[*]", at.pos}
		case t.Kind() == reflect.Struct && fieldsOf(t).match(step.Name) != nil:
			at = slot{*fieldsOf(t).match(step.Name), at.path + "." + step.Name, at.pos}
		default:
			return // the literal that contains it is wrong
		}
	}
	value := config.Value{Kind: config.ValueObject}
	for _, key := range object.Keys {
		value.Fields = append(value.Fields, config.Field{Name: key, Pos: at.pos})
	}
	w.checkValue(at, value)
}

func (w *wiring) addMismatch(at slot, value string) {
	w.add(at.pos, fmt.Sprintf("%s is %s, which does not fit the Go type %s", at.path, value, at.typ), "")
}

const makeOptional = "make the Go field optional with omitempty"

func (w *wiring) checkStruct(at slot, keys []config.Field, t reflect.Type) {
	declared := fieldsOf(t)
	var supplied, misspelled []string
	for _, key := range keys {
		path := at.path + "." + key.Name
		f := declared.match(key.Name)
		if f == nil {
			w.add(key.Pos, fmt.Sprintf("%s is not a field of %s", path, typeName(t)), yamlfile.DidYouMean(key.Name, declared.names()))
			misspelled = append(misspelled, yamlfile.Nearest(key.Name, declared.names()))
			continue
		}
		if slices.Contains(supplied, f.name) {
			w.add(key.Pos, fmt.Sprintf("%s sets the field %q a second time, because Go ignores case", path, f.name), "remove one key")
		}
		if e := key.Value.Text.Whole(); e != nil && e.IsOptional() && !f.optional {
			w.missing = append(w.missing, path)
			w.add(key.Pos, fmt.Sprintf("%s may be absent, but %s requires it", path, typeName(t)), "add .orValue(default), or "+makeOptional)
		}
		supplied = append(supplied, f.name)
		w.checkValue(slot{*f, path, key.Pos}, key.Value)
	}
	for _, f := range declared {
		if f.optional || slices.Contains(supplied, f.name) {
			continue
		}
		w.missing = append(w.missing, at.path+"."+f.name)
		if !slices.Contains(misspelled, f.name) {
			w.add(at.pos, fmt.Sprintf("%s.%s is missing, but %s requires it", at.path, f.name, typeName(t)), "add it, or "+makeOptional)
		}
	}
}

// typeName avoids spelling out an anonymous struct.
func typeName(t reflect.Type) string {
	if t == reflect.TypeFor[PendingUndo]() {
		return "a pending undo"
	}
	if t.Name() == "" && t.Kind() == reflect.Struct {
		return "the Go struct"
	}
	return t.String()
}

// checkScalar decodes a literal, or an example of a template whose type is known, as a call would.
func (w *wiring) checkScalar(at slot, v config.Value) {
	example, isLiteral := exampleOf(v)
	if example == "" || !isLiteral && isOpaque(indirect(at.typ)) {
		return
	}
	kind := jsondoc.Parse([]byte(example)).Kind
	var fits bool
	switch {
	case kind == jsondoc.Null:
		fits = at.optional || isNullable(at.typ)
	case at.quoted:
		fits = kind == jsondoc.String
	default:
		fits = decodes([]byte(example), at.typ)
	}
	if !fits {
		w.addMismatch(at, cmp.Or(v.Raw, kind.String()))
	}
}

// exampleOf returns JSON that has the type of v, or "" if that depends on the event.
func exampleOf(v config.Value) (example string, isLiteral bool) {
	if v.Kind == config.ValueRaw {
		return v.Raw, true
	}
	if text, ok := v.Text.Literal(); ok {
		return string(jsondoc.AppendString(nil, text)), true
	}
	e := v.Text.Whole()
	switch {
	case e == nil || e.IsString():
		return `"1234"`, false // also a valid json.Number, and valid base64
	case e.IsNumber():
		return "1", false
	case e.IsBool():
		return "true", false
	}
	return "", false
}

// checkCallbackID checks what the callback of a call, which may be nil, reads from its pending output.
func (w *wiring) checkCallbackID(keyPath string, call *config.Call, output reflect.Type) {
	if call == nil || call.Callback == nil || call.Callback.ID == nil {
		return
	}
	for _, read := range call.Callback.ID.Paths() {
		if read.Variable == expr.Response {
			w.checkRead(w.keyPos(keyPath), read.String()+" in "+keyPath+".id", read.Steps, output)
		}
	}
}

// checkRead reports a path that no output of the given type has.
func (w *wiring) checkRead(pos yamlfile.Pos, name string, steps []config.Step, output reflect.Type) {
	last, rest := follow(output, steps)
	if len(rest) == 0 || last.typ == nil {
		return
	}
	t := indirect(last.typ)
	var known []string
	if t.Kind() == reflect.Struct {
		known = fieldsOf(t).names()
	}
	w.add(pos, fmt.Sprintf("%s is not a field of %s", name, typeName(t)), yamlfile.DidYouMean(rest[0].Name, known))
}

// follow follows a path through the encoding of t, where case matters. It returns the last field that it reached
// and the steps that remain. The field is zero if the path enters a type whose encoding is unknown.
func follow(t reflect.Type, steps []config.Step) (last field, rest []config.Step) {
	if t == nil {
		return field{}, steps
	}
	last = field{typ: t}
	for i, step := range steps {
		t := indirect(last.typ)
		switch {
		case t.Kind() == reflect.Interface || implements[json.Marshaler](t):
			return field{}, steps[i:]
		case t.Kind() == reflect.Map, isList(t) && step.IsIndex:
			last = field{typ: t.Elem()}
		case t.Kind() == reflect.Struct && slices.Contains(fieldsOf(t).names(), step.Name):
			last = *fieldsOf(t).match(step.Name)
		default:
			return last, steps[i:]
		}
	}
	return last, nil
}

// checkRedactedPaths reports the paths that can select nothing, because the intended value would be stored unmasked.
func (w *wiring) checkRedactedPaths() {
	do := w.file.Call(saga.Do, 0)
	undo := w.file.Undo(0)
	if do.Callback.HasResult() || undo != nil && undo.Callback.HasResult() { // a payload may have any field
		return
	}
	for _, path := range w.file.Redact.Body {
		steps, isSimple := path.Simple()
		mayBeInOutput := mayHave(w.handler.Out, steps) || w.handler.UndoOut != nil && mayHave(w.handler.UndoOut, steps)
		if isSimple && !mayBeInOutput && !mayContain(*do.Body, steps) {
			w.add(w.file.KeyPos("redact"), path.String()+" in redact.body is in neither the input nor the output", "check its spelling and case")
		}
	}
}

// mayHave reports whether the encoding of t can have a value at a path.
func mayHave(t reflect.Type, steps []config.Step) bool {
	last, rest := follow(t, steps)
	return len(rest) == 0 || last.typ == nil
}

// mayContain reports whether v can have a value at a path once it is rendered.
func mayContain(v config.Value, steps []config.Step) bool {
	switch {
	case len(steps) == 0, v.Text.Whole() != nil:
		return true
	case steps[0].IsIndex:
		return slices.ContainsFunc(v.Items, func(item config.Value) bool { return mayContain(item, steps[1:]) })
	}
	return slices.ContainsFunc(v.Fields, func(f config.Field) bool { return f.Name == steps[0].Name && mayContain(f.Value, steps[1:]) })
}

// checkRedactedPending reports the fields that would park every poll. See [WithoutMasked].
func (w *wiring) checkRedactedPending() {
	if w.handler.Poll == nil {
		return
	}
	for _, path := range w.file.Redact.Body {
		steps, isSimple := path.Simple()
		f, rest := follow(w.handler.Out, steps)
		if isSimple && len(rest) == 0 && f.typ != nil && !f.optional && !isNullable(f.typ) {
			w.add(w.file.KeyPos("redact"), path.String()+" is redacted, so Poll does not receive it in the pending output",
				"stop redacting it if Poll needs it, or else "+makeOptional)
		}
	}
}
