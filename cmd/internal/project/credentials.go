package project

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/ebbline/ebb/internal/parse/userfile"
)

const (
	// TokenFile holds the token of the generated user, relative to the project. No container mounts it.
	TokenFile = secretsDir + "/admin-token"

	usersFile = secretsDir + "/users/users.yaml"
	// SettingsFile is the file from which Compose reads variables.
	SettingsFile = ".env"
)

// generateCredentials writes the passwords and the users file of the project in dir, unless they exist. It returns the
// paths that it has written. secrets/ must already be closed to other users.
func generateCredentials(dir string, layout Layout, writesJSON bool) (written []string, err error) {
	if !exists(dir, SettingsFile) {
		path := filepath.Join(dir, SettingsFile)
		if err := os.WriteFile(path, newSettings(newStackName(dir), layout, writesJSON), 0o600); err != nil {
			return nil, err
		}
		written = append(written, path)
	}
	if layout.Separate || exists(dir, usersFile) {
		return written, nil
	}
	if !exists(dir, TokenFile) {
		path := filepath.Join(dir, TokenFile)
		if err := os.WriteFile(path, []byte(rand.Text()+rand.Text()+"\n"), 0o600); err != nil {
			return written, err
		}
		written = append(written, path)
	}
	if err := writeUsers(dir); err != nil {
		return written, err
	}
	return append(written, filepath.Join(dir, usersFile)), nil
}

// checkSettings returns a warning if the project's settings are another application's.
func checkSettings(dir string) (warnings []string) {
	path := filepath.Join(dir, SettingsFile)
	text, _ := os.ReadFile(path) // Compose reports a file that it cannot read
	if bytes.Contains(text, []byte("EBB_DB_PASSWORD")) {
		return nil
	}
	return []string{path + " lacks the passwords of Ebb's database; move it aside, run this command again, and merge the two files"}
}

// nameWord matches a word that is valid in the name of a Compose project and of an image.
var nameWord = regexp.MustCompile(`[a-z0-9]+`)

// newStackName returns a unique name for the Compose project in dir. Compose's default is the directory's name, with
// which two projects would share their containers and volumes.
func newStackName(dir string) string {
	dir, _ = filepath.Abs(dir) // the directory's name only helps people to recognize the stack
	words := nameWord.FindAllString(strings.ToLower(filepath.Base(dir)), 3)
	if len(words) == 0 {
		words = []string{"ebb"}
	}
	return strings.Join(words, "-") + "-" + strings.ToLower(rand.Text()[:8])
}

// newSettings returns the settings of the Compose stack, with new passwords. They include the stack's name, because
// the passwords fit only the volumes of that name.
func newSettings(stackName string, layout Layout, writesJSON bool) []byte {
	text := fmt.Appendf(nil, `# Settings of docker-compose.yml. Back up this file, and keep it out of Git. It can also override
# the ports, as in CONSOLE_PORT=9000 and POSTGRES_PORT=15433.

# Names the containers and their volumes. Every directory with a copy of this file controls the same stack.
COMPOSE_PROJECT_NAME=%s

# These cannot change after the first start. The namespace is optional.
EBB_NAMESPACE=
`, stackName)
	if writesJSON {
		text = append(text, "EBB_EVENT_FORMAT=json\n"...)
	}
	accounts := []string{"POSTGRES", "EBB_DB"}
	if layout.Separate {
		accounts = append(accounts, "PIPELINE_DB", "CONSOLE_DB", "CDC_DB", "REGISTRY_DB", "GRAFANA")
	}
	for _, account := range accounts {
		text = fmt.Appendf(text, "%s_PASSWORD=%s\n", account, rand.Text())
	}
	return text
}

// maxTokenBytes limits [TokenFile], into which a user may have put another token.
const maxTokenBytes = 64 << 10

// writeUsers writes a users file that admits the token in [TokenFile].
func writeUsers(dir string) error {
	token, err := userfile.Read(filepath.Join(dir, TokenFile), maxTokenBytes)
	if err != nil {
		return err
	}
	text := fmt.Appendf(nil, `# Who may use the console and its API; see docs/guides/security.md#list-your-users. The token of admin is in %s.
# If you lose it, see "Create a token" in that guide, and replace the hash below.
users:
  - { name: admin, role: admin, token_sha256: "%x" }
`, TokenFile, sha256.Sum256(bytes.TrimSpace(token)))
	// The group's permissions limit the access control list that admits the containers.
	path := filepath.Join(dir, usersFile)
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o640) //nolint:gosec // see above
}
