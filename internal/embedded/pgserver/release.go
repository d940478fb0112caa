package pgserver

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"runtime"
	"strings"

	"github.com/ulikunitz/xz"
)

// mavenGroupURL is where the Zonky project publishes its builds of PostgreSQL.
const mavenGroupURL = "https://repo1.maven.org/maven2/io/zonky/test/postgres"

// maxDownloadSize is several times the size of any release, in bytes.
const maxDownloadSize = 256 << 20

//go:embed releases.txt
var pinnedReleases string

// release is a build of PostgreSQL. It is published as a JAR file that contains one .txz archive.
type release struct {
	version string
	url     string
	sha256  string // of the JAR file, in hexadecimal
}

// currentPlatform returns the name of this machine's platform in releases.txt.
func currentPlatform() string {
	platform := runtime.GOOS + "-" + runtime.GOARCH
	if runtime.GOARCH == "arm64" {
		platform += "v8"
	}
	if _, err := os.Stat("/etc/alpine-release"); err == nil {
		platform += "-alpine"
	}
	return platform
}

// findRelease returns the pinned release of a major version, or the newest one if major is 0.
func findRelease(platform string, major int) (release, error) {
	artifact := "embedded-postgres-binaries-" + platform
	for line := range strings.Lines(pinnedReleases) {
		fields := strings.Fields(line)
		if len(fields) != 3 || fields[0] != platform {
			continue
		}
		version := fields[1]
		if major == 0 || strings.HasPrefix(version, fmt.Sprintf("%d.", major)) {
			url := fmt.Sprintf("%s/%s/%s/%[2]s-%[3]s.jar", mavenGroupURL, artifact, version)
			return release{version: version, url: url, sha256: fields[2]}, nil
		}
	}
	if major == 0 {
		return release{}, fmt.Errorf("no version is available for %s", platform)
	}
	return release{}, fmt.Errorf("version %d is not available for %s", major, platform)
}

// install downloads the release and extracts it into an existing directory. It extracts nothing unless the hash matches.
func (r release) install(ctx context.Context, dir string) error {
	jar, err := download(ctx, r.url)
	if err != nil {
		return err
	}
	if sum := fmt.Sprintf("%x", sha256.Sum256(jar)); sum != r.sha256 {
		return fmt.Errorf("%s has the SHA-256 hash %s instead of %s, so it was discarded", r.url, sum, r.sha256)
	}
	if err := extractJAR(jar, dir); err != nil {
		return fmt.Errorf("extract %s: %w", r.url, err)
	}
	return nil
}

func download(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s", url, response.Status)
	}
	return io.ReadAll(io.LimitReader(response.Body, maxDownloadSize))
}

func extractJAR(jar []byte, dir string) error {
	files, err := zip.NewReader(bytes.NewReader(jar), int64(len(jar)))
	if err != nil {
		return err
	}
	names, _ := fs.Glob(files, "*.txz") // the pattern is valid
	if len(names) != 1 {
		return fmt.Errorf("found %d .txz archives instead of one", len(names))
	}
	compressed, err := files.Open(names[0])
	if err != nil {
		return err
	}
	defer func() { _ = compressed.Close() }()
	archive, err := xz.NewReader(bufio.NewReader(compressed))
	if err != nil {
		return err
	}
	return extractTar(tar.NewReader(archive), dir)
}

func extractTar(archive *tar.Reader, dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := extractEntry(root, header, archive); err != nil {
			return err
		}
	}
}

func extractEntry(root *os.Root, header *tar.Header, content io.Reader) error {
	if err := root.MkdirAll(path.Dir(header.Name), 0o755); err != nil {
		return err
	}
	switch header.Typeflag {
	case tar.TypeDir:
		return root.MkdirAll(header.Name, 0o755)
	case tar.TypeSymlink:
		return root.Symlink(header.Linkname, header.Name)
	case tar.TypeLink:
		return root.Link(header.Linkname, header.Name)
	}
	data, err := io.ReadAll(content)
	if err != nil {
		return err
	}
	return root.WriteFile(header.Name, data, header.FileInfo().Mode().Perm())
}
