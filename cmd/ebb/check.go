package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/parse/jsondoc"
	"github.com/ebbline/ebb/internal/parse/userfile"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/schemas"
)

type checkCmd struct {
	Paths []string `arg:"" optional:"" name:"path" help:"Files or directories to check. Defaults to --sources and --destinations."`
	dirFlags
	Event     string            `help:"Sample event payload: JSON, or a file that holds it. Prints the calls of one destination file instead of checking it." placeholder:"JSON|FILE" nonempty:""`
	EventType string            `help:"Type of the sample event. Defaults to the first event type that the destination subscribes to." placeholder:"TYPE" nonempty:""`
	From      map[string]string `help:"Response of an upstream destination: JSON, or a file that holds it. Repeatable." mapsep:"none" placeholder:"NAME=JSON|FILE"`
	Response  []string          `help:"Sample response: '[CALL] STATUS [BODY]', 'callback BODY', or '[CALL] @FILE' with the output of curl -i. CALL is request (the default), poll, lookup, undo, undo.poll or undo.lookup. BODY may be @FILE. 'abort' prints the abort of a pending call. Repeatable, in call order." sep:"none" placeholder:"SAMPLE"`

	Deployment string   `help:"Also check that this environment has the secrets of all sources or destinations, including those in use at EBB_DSN." enum:",sources,destinations" default:"" placeholder:"KIND"`
	Handlers   []string `help:"With --deployment=destinations, the destinations whose Go handlers are deployed, or '*' for all." placeholder:"NAME"`
}

func (checkCmd) Help() string {
	return `Works offline and needs no secrets. Validates the files together, reports every problem with file:line:column, and runs
the cases in NAME.test.yaml beside each NAME.yaml. Exits 2 if a file is invalid, and 1 if a case fails. To also check
tables and topics, use "ebb apply --dry-run". Flows are validated, but only "ebb test" runs them.

With --event, it prints the request, the result of each sample response, and the call that would follow, such as the
undo. See docs/reference/testing.md.

With --deployment=sources or --deployment=destinations, it also exits 1 if services with this environment could not
serve one of them, or if "ebb apply" would refuse a destination's move to another event or its change between HTTP and
Go. If EBB_USERS is set, it checks that file too. The Helm chart and deploy/compose/deploy run both before they change
any service.

Examples:

  ebb check
  ebb check consumers/billing.yaml
  ebb check consumers/fraudCheck.yaml --event order.json --response '200 {"riskScore": 10}'`
}

func (c *checkCmd) Run(e *env) error {
	if c.Deployment != "" && (c.Event != "" || len(c.Paths) > 0) {
		return cmderr.Usage(errors.New("--deployment checks the whole project, so it takes no path and no --event"))
	}
	if len(c.Handlers) > 0 && c.Deployment != "destinations" {
		return cmderr.Usage(errors.New("--handlers requires --deployment=destinations"))
	}
	if c.Event != "" {
		return c.try(e)
	}
	if c.EventType != "" || len(c.From)+len(c.Response) > 0 {
		return cmderr.Usage(errors.New("--event-type, --from and --response require --event"))
	}
	checked, err := c.check(c.Paths)
	if c.Deployment != "" && cmderr.Is[*yamlfile.Problems](err) {
		checked, err = c.checkAgainstRegistered(e, err)
	}
	if c.Deployment != "" && errors.Is(err, apply.ErrNoFiles) {
		return c.checkDeployment(e, checked)
	}
	files := checked.Files
	if err != nil {
		if !e.json && len(files) > 0 {
			printCheckedFiles(e.stdout, files)
		}
		return e.reportProblems(err)
	}
	if err := printList(e, files, printCheckedFiles); err != nil {
		return err
	}
	if c.Deployment != "" {
		return errors.Join(caseFailures(files), c.checkDeployment(e, checked))
	}
	return caseFailures(files)
}

// check checks the given files and directories, or else the project.
func (f dirFlags) check(paths []string) (apply.Checked, error) {
	return apply.Check(f.checkConfig(paths))
}

func (f dirFlags) checkConfig(paths []string) apply.CheckConfig {
	return apply.CheckConfig{Paths: paths, Sources: projectSources(f.Sources), Destinations: f.destinationDir()}
}

// caseFailures returns an error if a test case has failed.
func caseFailures(files []apply.CheckedFile) error {
	if passed, failed := countCases(files); failed > 0 {
		return fmt.Errorf("%d of %d test cases failed", failed, passed+failed)
	}
	return nil
}

// reportProblems converts err to a usage error. With --json, it prints each problem of a file as a
// separate document.
func (e *env) reportProblems(err error) error {
	found, ok := errors.AsType[*yamlfile.Problems](err)
	if !e.json || !ok {
		return cmderr.Usage(err)
	}
	for _, p := range found.List {
		if err := e.printJSON(p); err != nil {
			return err
		}
	}
	return cmderr.Usage(fmt.Errorf("%d problems in the files", len(found.List)))
}

func countCases(files []apply.CheckedFile) (passed, failed int) {
	for _, f := range files {
		for _, c := range f.Cases {
			if len(c.Failures) == 0 {
				passed++
			} else {
				failed++
			}
		}
	}
	return passed, failed
}

func printCheckedFiles(w io.Writer, files []apply.CheckedFile) {
	for _, f := range files {
		switch {
		case f.Steps > 0:
			fmt.Fprintf(w, "%s: valid, %s; `ebb test` runs it\n", f.File, wording.Quantity(f.Steps, "step"))
		case f.Destination == "":
			fmt.Fprintf(w, "%s: ok, %s from %s\n", f.File, f.Source, f.Origin)
		default:
			fmt.Fprintf(w, "%s: ok, on %v, after %v\n", f.File, f.On, f.After)
		}
		if f.Unversioned {
			fmt.Fprintln(w, "  Without fields.version, a late event can need an operator. You can add it only before the first event.")
		}
		for _, p := range f.Warnings {
			fmt.Fprintf(w, "warning: %s\n", p)
		}
		if f.Destination != "" && !f.Handler && len(f.Cases) == 0 {
			fmt.Fprintf(w, "warning: %s has no test file\n", f.File)
		}
		printFailures(w, f.Cases)
	}
	passed, failed := countCases(files)
	fmt.Fprintf(w, "%d passed, %d failed\n", passed, failed)
}

func printFailures(w io.Writer, cases []dryrun.CaseResult) {
	for _, c := range cases {
		printEscaped(w, c.FailureLines())
	}
}

func printEscaped(w io.Writer, lines []string) {
	for _, line := range lines {
		fmt.Fprintln(w, trimRight(escape(line)))
	}
}

func printSection(w io.Writer, title string, lines []string) {
	fmt.Fprintln(w, escape(title))
	for _, line := range lines {
		fmt.Fprintln(w, trimRight("    "+escape(line)))
	}
}

func (c *checkCmd) try(e *env) error {
	if len(c.Paths) != 1 {
		return cmderr.Usage(errors.New("--event requires a destination file"))
	}
	path := c.Paths[0]
	if info, err := os.Stat(path); err == nil && info.IsDir() || config.IsTestFile(path) {
		return cmderr.Usage(fmt.Errorf("--event requires a destination file, not %s", path))
	}
	spec, err := dryrun.ReadSpec(path)
	if err != nil {
		return e.reportProblems(err)
	}
	sample, err := c.sample()
	if err != nil {
		return cmderr.Usage(err)
	}
	calls, err := dryrun.Try(spec, sample)
	if err := printList(e, calls, printCalls); err != nil {
		return err
	}
	if err != nil {
		return cmderr.Usage(err)
	}
	for _, call := range calls {
		if call.Broken() {
			return fmt.Errorf("failed to render the %s", call.Kind)
		}
	}
	return nil
}

func (c *checkCmd) sample() (sample config.TestCase, err error) {
	sample = config.TestCase{EventType: c.EventType, From: map[string][]byte{}}
	sample.Event, err = readEvent(c.Event)
	if err != nil {
		return sample, fmt.Errorf("--event: %w", err)
	}
	for name, text := range c.From {
		sample.From[name], err = readJSON(text, httpcall.MaxBody)
		if err != nil {
			return sample, fmt.Errorf("--from %s: %w", name, err)
		}
	}
	for _, text := range c.Response {
		call, err := dryrun.ParseSample(text)
		if err != nil {
			return sample, fmt.Errorf("--response %q: %w", text, err)
		}
		sample.Calls = append(sample.Calls, call)
	}
	return sample, nil
}

// readEvent is like readJSON, and decodes the JSON as a consumer would.
func readEvent(text string) ([]byte, error) {
	payload, err := readJSON(text, schemas.MaxPayload)
	if err != nil {
		return nil, err
	}
	event, err := schemas.DecodeJSON(payload)
	if err == nil {
		return event, nil
	}
	if failure, ok := errors.AsType[*schemas.DecodeError](err); ok && failure.Offset >= 0 {
		line, column := userfile.Position(payload, failure.Offset)
		failure.Offset = -1
		err = fmt.Errorf("%w, at line %d, column %d", failure, line, column)
	}
	return nil, fmt.Errorf("the event would park: %w", err)
}

// readJSON returns text if it starts like a JSON object or array, and reads the file that it names
// otherwise. As in --response, the name may start with @.
func readJSON(text string, limit int) ([]byte, error) {
	text = strings.TrimSpace(text)
	if strings.HasPrefix(text, "{") || strings.HasPrefix(text, "[") {
		return []byte(text), jsondoc.Check([]byte(text))
	}
	path := strings.TrimPrefix(text, "@")
	data, err := userfile.Read(path, limit)
	if err != nil {
		return nil, err
	}
	if err := jsondoc.Check(data); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return data, nil
}

func printCalls(w io.Writer, calls []dryrun.Call) {
	var previous dryrun.Call
	for _, c := range calls {
		title := c.Kind
		switch {
		case c.Request == nil && c.VendorID != "":
			title += " for ID " + c.VendorID
		case c.Request != nil && c.Kind != previous.Kind: // alternative responses share the request
			if !c.NotBefore.IsZero() {
				title += " at " + wording.ISO(c.NotBefore)
			}
			printSection(w, title, c.Request.Lines())
		}
		if c.Status != 0 {
			title = fmt.Sprintf("response %d", c.Status)
		}
		switch why := c.Explanation(); {
		case why != "":
			printSection(w, title+": "+c.Result, []string{why})
		case c.Result != "":
			printSection(w, title+": "+c.Result, nil)
		case c.Request == nil:
			printSection(w, title+": awaited", nil)
		}
		previous = c
	}
}
