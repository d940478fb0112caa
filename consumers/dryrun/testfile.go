package dryrun

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/internal/jsondoc"
)

// CaseResult is the result of a test case.
type CaseResult struct {
	// File is the path of the test file.
	File string `json:"file"`
	Name string `json:"name"`
	// Failures is empty if the case passed.
	Failures []Failure `json:"failures,omitempty"`
}

// Failure is a call that did not meet its expectations.
type Failure struct {
	Line int    `json:"line"`
	Call string `json:"call"`
	// Changes has the expected values as Old and the actual ones as New.
	Changes []Change `json:"changes,omitempty"`
	// Note explains the actual result, or why the call is impossible.
	Note string `json:"note,omitempty"`
}

// Report is the result of running test files.
type Report struct {
	Cases []CaseResult
	// Untested lists the destination files that have no test file.
	Untested []string
}

// Run runs the test cases of a destination file, a test file, or every file in a directory. It fails
// if there are none. Invalid files are reported in one *config.Problems.
func Run(path string) (Report, error) {
	var report Report
	pairs, err := findFiles(path)
	if err != nil {
		return report, err
	}
	var problems []config.Problem
	for _, p := range pairs {
		if err := report.add(p); err != nil {
			found, invalid := errors.AsType[*config.Problems](err)
			if !invalid {
				return report, err
			}
			problems = append(problems, found.List...)
		}
	}
	switch {
	case len(problems) > 0:
		return report, &config.Problems{List: problems}
	case len(report.Cases) == 0:
		return report, fmt.Errorf("no test cases for %s: write them in NAME.test.yaml beside NAME.yaml, or pass a file and --event", path)
	}
	return report, nil
}

// pair is a destination file and one of its test files, or "" if it has none.
type pair struct{ destination, tests string }

func findFiles(path string) ([]pair, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	paths := []string{path}
	if info.IsDir() {
		entries, err := os.ReadDir(path)
		if err != nil {
			return nil, err
		}
		paths = nil
		for _, e := range entries {
			if !e.IsDir() && config.IsYAML(e.Name()) {
				paths = append(paths, filepath.Join(path, e.Name()))
			}
		}
	}
	var pairs []pair
	for _, path := range paths {
		stem := strings.TrimSuffix(path, filepath.Ext(path))
		if config.IsTestFile(path) {
			stem = strings.TrimSuffix(stem, ".test")
			if len(existing(stem)) == 0 {
				return nil, fmt.Errorf("%s has no destination file %s.yaml", path, stem)
			}
			if !info.IsDir() {
				pairs = append(pairs, pair{existing(stem)[0], path})
			}
			continue
		}
		tests := existing(stem + ".test")
		if len(tests) == 0 {
			tests = []string{""}
		}
		for _, t := range tests {
			pairs = append(pairs, pair{path, t})
		}
	}
	return pairs, nil
}

// existing returns those of stem.yaml and stem.yml that exist.
func existing(stem string) []string {
	return slices.DeleteFunc([]string{stem + ".yaml", stem + ".yml"}, func(path string) bool {
		_, err := os.Lstat(path)
		return errors.Is(err, fs.ErrNotExist)
	})
}

// ReadSpec parses the destination file at path.
func ReadSpec(path string) (*config.Spec, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return config.Parse(path, data)
}

func (r *Report) add(p pair) error {
	s, err := ReadSpec(p.destination)
	if err != nil {
		return err
	}
	if p.tests == "" {
		r.Untested = append(r.Untested, p.destination)
		return nil
	}
	data, err := os.ReadFile(p.tests)
	if err != nil {
		return err
	}
	cases, err := config.ParseTests(p.tests, data)
	for _, c := range cases {
		r.Cases = append(r.Cases, CaseResult{p.tests, c.Name, runCase(s, c)})
	}
	return err
}

func runCase(s *config.Spec, c config.TestCase) (failures []Failure) {
	step, err := sampleStep(s, c)
	if err != nil {
		return []Failure{{Line: c.Pos.Line, Call: "request", Note: err.Error()}}
	}
	for i, want := range c.Calls {
		f := Failure{Line: want.Pos.Line, Call: want.Kind}
		got, err := step.call(want.Kind, responseOf(want.Response))
		switch {
		case err != nil:
			f.Note = err.Error()
		case got.unsent != 0 && (want.Request != nil || want.Response != nil):
			f.Note = "no request is sent: " + got.Result + ": " + got.Reason
		default:
			if f.Changes = check(want, got); len(f.Changes) > 0 {
				f.Note = got.Explanation()
			} else if f.Note = step.brokenUndo(got); f.Note == "" || i+1 < len(c.Calls) && c.Calls[i+1].Kind == "undo" {
				continue // the next call may expect the failure
			}
		}
		failures = append(failures, f)
	}
	return failures
}

// check compares a call with the expectations that are set.
func check(want config.TestCall, got Call) (changes []Change) {
	compare := func(name, want, got string) {
		if want != "" {
			changes = append(changes, diff([]field{{name, want}}, []field{{name, got}})...)
		}
	}
	if want.Request != nil {
		changes = checkRequest(*want.Request, *got.Request)
	}
	compare("id", want.ID, got.VendorID)
	compare("result", want.Result, cmp.Or(got.Result, "(the call is made; add a response)"))
	if !strings.Contains(got.Reason, want.Reason) {
		compare("reason", want.Reason, got.Reason)
	}
	return changes
}

func checkRequest(want config.ExpectedRequest, got Request) []Change {
	var expected, actual []field
	path, query, _ := strings.Cut(got.URL, "?")
	if want.Method != nil {
		expected, actual = append(expected, field{"method", *want.Method}), append(actual, field{"method", got.Method})
	}
	if want.Path != nil {
		expected, actual = append(expected, field{"url", *want.Path}), append(actual, field{"url", path})
	}
	if want.Query != nil {
		encoded := render.Request{Body: want.Query, Encoding: config.EncodingFormRepeat}.Payload()
		expected, actual = append(expected, formFields("query.", string(encoded))...), append(actual, formFields("query.", query)...)
	}
	for _, name := range slices.Sorted(maps.Keys(want.Headers)) {
		label := "header " + http.CanonicalHeaderKey(name)
		if value := want.Headers[name]; value != nil {
			expected = append(expected, field{label, *value})
		}
		actual = append(actual, slices.DeleteFunc(got.headerFields(), func(f field) bool { return f.name != label })...)
	}
	if want.Body != nil {
		expected, actual = appendJSONFields(expected, "body", jsondoc.Parse(want.Body)), append(actual, got.bodyFields()...)
	}
	if want.Form != nil {
		form := Request{render.Request{Body: want.Form, Encoding: config.EncodingForm}}
		if got.Encoding.IsForm() {
			form.Encoding = got.Encoding
		}
		expected, actual = append(expected, form.bodyFields()...), append(actual, got.bodyFields()...)
	}
	return diff(expected, actual)
}
