//go:build compose

package compose

import (
	"archive/zip"
	"crypto/rand"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const ebbModule = "github.com/ebbline/ebb"

// TestOneProcess_WithoutClone deploys a project without Go handlers, from a binary that `go install` has downloaded.
// It then moves the project to the separate services.
func TestOneProcess_WithoutClone(t *testing.T) {
	h := &hotel{stack: newShell(t)}
	h.buildImage(t) // for the separate services
	// Docker's cache would keep the first content of a version.
	version := "v0.0.0-test" + strings.ToLower(rand.Text()[:8])
	builder := h.install(t, h.publish(t, version), version)
	port := h.startDatabase(t)

	h.dir = t.TempDir()
	h.run(t, "ebb init .")
	require.NotContains(t, h.run(t, "cat handlers/go.mod"), "replace")
	goImage := regexp.MustCompile(`golang:[0-9.]+`)
	h.writeFile(t, "Dockerfile", goImage.ReplaceAllString(h.run(t, "cat Dockerfile"), builder))
	h.useProgram(t)
	h.run(t, deployScript)
	require.Equal(t, "ebb "+version, h.exec(t, "all", "ebb", "--version"))

	settings := documentedFile(t, programPage, "secrets/sources.env")
	h.writeFile(t, "secrets/sources.env", strings.NewReplacer("shop_reader", "app", "5432/shop", port+"/bookings").Replace(settings))
	h.run(t, "ebb source add public.outbox --database-env SHOP_DSN --aggregate booking --created-by booking.placed --echo")
	h.run(t, deployScript)
	h.book(t, "before")
	h.awaitOutput(t, "ebb saga list", "booking/before", "Completed")

	const useSettings = "unset COMPOSE_FILE\n"
	h.run(t, useSettings+documented(t, deployPage, "Move from one program"))
	h.book(t, "after")
	h.files = nil
	h.addFiles(t, strings.Split(h.run(t, `. ./.env; printf %s "$COMPOSE_FILE"`), ":")...)
	h.run(t, deployScript)
	h.awaitOutput(t, "ebb saga list", "booking/before", "Completed")
	h.awaitOutput(t, "ebb saga list", "booking/after", "Completed")
	h.awaitSuccess(t, "ebb status")
}

// publish returns the directory of a module proxy that has the repository's files as a version of Ebb.
func (s *stack) publish(t *testing.T, version string) string {
	t.Helper()
	proxy := t.TempDir()
	dir := filepath.Join(proxy, ebbModule, "@v")
	require.NoError(t, os.MkdirAll(dir, 0o755))
	for name, text := range map[string]string{
		"list": version, version + ".info": fmt.Sprintf(`{"Version": %q}`, version), version + ".mod": readFile(t, "go.mod"),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}

	file, err := os.Create(filepath.Join(dir, version+".zip"))
	require.NoError(t, err)
	defer file.Close()
	archive := zip.NewWriter(file)
	for _, name := range s.moduleFiles(t) {
		entry, err := archive.Create(ebbModule + "@" + version + "/" + name)
		require.NoError(t, err)
		_, err = entry.Write([]byte(readFile(t, name)))
		require.NoError(t, err)
	}
	require.NoError(t, archive.Close())
	return proxy
}

// moduleFiles returns the files that Go would publish. It leaves out symbolic links and other modules.
func (s *stack) moduleFiles(t *testing.T) []string {
	t.Helper()
	otherModules := strings.Fields(s.run(t, "git ls-files '*/go.mod'"))
	names := strings.Fields(s.run(t, "git ls-files --cached --others --exclude-standard"))
	return slices.DeleteFunc(names, func(name string) bool {
		info, err := os.Lstat(filepath.Join(root, name))
		isInOther := slices.ContainsFunc(otherModules, func(other string) bool { return strings.HasPrefix(name, path.Dir(other)+"/") })
		return err != nil || !info.Mode().IsRegular() || isInOther
	})
}

// install puts that version's binary on the PATH, and returns a Go image that can download it too.
func (s *stack) install(t *testing.T, proxy, version string) (image string) {
	t.Helper()
	bin := t.TempDir()
	s.run(t, fmt.Sprintf(`GOPROXY="file://%s,file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)" GOMODCACHE=%s GOBIN=%s \
		GONOSUMDB=%s go install -modcacherw %[4]s/cmd/ebb@%s`, proxy, t.TempDir(), bin, ebbModule, version))
	s.setenv("PATH", bin+":"+os.Getenv("PATH"))

	image = s.project + "-go"
	s.run(t, fmt.Sprintf(`docker build --tag %s --file - %s <<EOF
FROM $(grep -oE 'golang:[0-9.]+' Dockerfile)
COPY . /proxy
ENV GOPROXY=file:///proxy,https://proxy.golang.org GONOSUMDB=%s
EOF`, image, proxy, ebbModule))
	t.Cleanup(func() { s.run(t, "docker rmi --force "+image) })
	return image
}
