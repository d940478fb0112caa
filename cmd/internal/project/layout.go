package project

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/deploy"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/schemas/jsonschema"
)

const (
	composeFile = "docker-compose.yml"

	// commandPackage is built by the one program's Dockerfile, because the deployment needs the ebb command in the image.
	commandPackage = "github.com/ebbline/ebb/cmd/ebb"

	// These paths are relative to deploy.Dir.
	rolesFile  = "postgres/roles.psql"
	alertsFile = "prometheus/alerts.yml"
)

// Layout selects the files of a project. The zero value deploys one program with Docker Compose.
type Layout struct {
	// Separate deploys Ebb's services, and each Go handler, in containers of their own.
	Separate bool
	// Chart adds the Helm chart.
	Chart bool
	// Schemas adds the JSON Schemas for editors.
	Schemas bool
}

// ChooseLayout returns the layout that the project in dir already has, plus the requested parts. It returns a usage
// error if a new part would mix with other files.
func ChooseLayout(dir string, requested Layout) (Layout, error) {
	if !isProject(dir) {
		if err := checkUnused(dir); err != nil {
			return Layout{}, err
		}
	}
	present, hasProgram := readLayout(dir)
	layout := Layout{Chart: present.Chart || requested.Chart, Schemas: present.Schemas || requested.Schemas}
	layout.Separate = present.Separate || requested.Separate || layout.Chart && !hasProgram // the chart runs the separate services
	if hasProgram && layout.Separate {
		return Layout{}, cmderr.Usage(errors.New("the project is deployed as one program, so nothing was written; " +
			`see "Move from one program" in docs/guides/deploy.md`))
	}

	var needed []string
	if !hasProgram && !present.Separate && !present.Chart {
		needed = append(needed, composeFile, "docker-compose.yaml", "compose.yaml", "compose.yml")
		if !exists(dir, path.Join(deploy.Dir, rolesFile)) {
			needed = append(needed, deploy.Dir)
		}
	}
	if layout.Chart && !present.Chart {
		needed = append(needed, "Chart.yaml", "templates", "values.yaml", "values.schema.json", ".helmignore")
	}
	if layout.Schemas && !present.Schemas {
		needed = append(needed, path.Dir(jsonschema.Dir))
	}
	if err := checkAbsent(dir, "move it, or move the project to a directory of its own", needed...); err != nil {
		return Layout{}, err
	}
	if hasProgram || layout.Separate {
		return layout, nil
	}
	const advice = "move it, or pass --separate to deploy your own program beside Ebb"
	return layout, checkAbsent(dir, advice, "Dockerfile", ".dockerignore", handlersDir)
}

// checkAbsent returns a usage error with the advice if dir has one of the names.
func checkAbsent(dir, advice string, names ...string) error {
	for _, name := range names {
		if exists(dir, name) {
			return cmderr.Usage(fmt.Errorf("%s already exists, and is not Ebb's, so nothing was written; %s", filepath.Join(dir, name), advice))
		}
	}
	return nil
}

func isProject(dir string) bool { return exists(dir, apply.SourceDir) }

// checkUnused returns a usage error if dir has more than a new repository would, and so may be another application's.
func checkUnused(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range entries {
		name := entry.Name()
		isHidden := strings.HasPrefix(name, ".") && name != SettingsFile
		if !isHidden && !slices.Contains([]string{"README.md", "LICENSE"}, name) {
			return cmderr.Usage(fmt.Errorf("%s already exists, so nothing was written; give the project its own directory, such as %s",
				filepath.Join(dir, name), filepath.Join(dir, "ebb")))
		}
	}
	return nil
}

// readLayout returns the parts that the project in dir has, and whether it is deployed as one program. An upgrade deletes
// Ebb's files before it writes them again, so each part is also recognized by a file that belongs to the user.
func readLayout(dir string) (present Layout, hasProgram bool) {
	mentions := func(name, text string) bool {
		content, _ := os.ReadFile(filepath.Join(dir, name)) // Init reports a file that it cannot read
		return bytes.Contains(content, []byte(text))
	}
	present.Separate = exists(dir, deploy.ComposeFile) || mentions(composeFile, deploy.ComposeFile)
	buildsProgram := mentions("Dockerfile", commandPackage) || mentions(deploy.Script, ModuleFile)
	hasProgram = !present.Separate && (buildsProgram || mentions(composeFile, deploy.StackLabel))
	present.Chart = mentions("Chart.yaml", "\nname: ebb\n") || present.Separate && exists(dir, "values.production.yaml")
	present.Schemas = exists(dir, jsonschema.Dir)
	return present, hasProgram
}

// tree is an embedded file or directory, and its path in a project.
type tree struct {
	files    fs.FS
	from, to string
}

func (l Layout) trees() []tree {
	trees := []tree{{template, "template/common", "."}}
	if l.Separate {
		trees = append(trees, tree{template, "template/separate", "."}, tree{deploy.Files, ".", deploy.Dir})
	} else {
		trees = append(trees, tree{template, "template/program", "."}, tree{deploy.Files, rolesFile, path.Join(deploy.Dir, rolesFile)})
	}
	if l.Chart {
		trees = append(trees, tree{template, "template/chart", "."}, tree{deploy.Chart, deploy.ChartDir, "."})
	}
	if l.Chart && !l.Separate {
		trees = append(trees, tree{deploy.Files, alertsFile, path.Join(deploy.Dir, alertsFile)})
	}
	if l.Schemas {
		trees = append(trees, tree{jsonschema.Files, ".", jsonschema.Dir})
	}
	return trees
}

// withModelines prepends the comment that selects a JSON Schema to each file that has one in this layout.
func (l Layout) withModelines(files []File) []File {
	if !l.Schemas {
		return files
	}
	kinds := map[string]string{apply.SourceDir: "source", apply.DestinationDir: "destination", apply.FlowDir: "flow"}
	for i, f := range files {
		kind := kinds[filepath.Base(filepath.Dir(f.Path))]
		if config.IsTestFile(f.Path) {
			kind = "test"
		}
		if filepath.Ext(f.Path) == ".yaml" {
			files[i].Text = append([]byte(jsonschema.Modeline(kind)), f.Text...)
		}
	}
	return files
}
