package check

import (
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const database = "OWNER_DSN=o\nPIPELINE_DSN=p\nCONSOLE_DSN=c\nCDC_DSN=r\n"

// fakeKubectl keeps each object as a directory in cluster/. The test in test/kubernetes uses the real one.
const fakeKubectl = `#!/bin/sh
case $3 in
get)
  [ ! -e unreachable ] || exit 1
  [ -d "cluster/$5" ] || { [ "$6" = --ignore-not-found ]; exit; }
  ls "cluster/$5" | tr '\n' ' ' ;;
apply) cat ;;
create) while [ "$1" != --from-file ]; do shift; done; rm -rf "cluster/${2##*/}"; cp -R "$2" cluster ;;
esac
`

// upload uploads a project with the given files, and the secrets in prod/.
func upload(t *testing.T, files map[string]string) (objects map[string]string, output string, err error) {
	t.Helper()
	return runUpload(t, files, "ebb", "prod")
}

// runUpload runs the script in a project with the given files, where cluster/OBJECT/KEY is a value that the
// cluster already has. It returns the values in the cluster by "OBJECT/KEY", and the script's output.
func runUpload(t *testing.T, files map[string]string, args ...string) (objects map[string]string, output string, err error) {
	t.Helper()
	dir := t.TempDir()
	cluster := filepath.Join(dir, "cluster")
	all := map[string]string{
		"bin/kubectl": fakeKubectl, "sources/.gitkeep": "", "consumers/.gitkeep": "", "cluster/.gitkeep": "",
		"prod/database.env": database,
	}
	maps.Copy(all, files)
	for name, text := range all {
		path := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o700))
	}
	script, err := filepath.Abs("../upload")
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), script, args...)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + dir + "/bin:" + os.Getenv("PATH"), "REGION=eu"}
	out, runErr := cmd.CombinedOutput()

	paths, err := fs.Glob(os.DirFS(cluster), "*/*")
	require.NoError(t, err)
	objects = map[string]string{}
	for _, path := range paths {
		value, err := os.ReadFile(filepath.Join(cluster, path))
		require.NoError(t, err)
		objects[path] = string(value)
	}
	return objects, string(out), runErr
}

func TestUpload_SendsFilesOnlyToRolesThatMentionThem(t *testing.T) {
	objects, out, err := upload(t, map[string]string{
		"kustomization.yaml":    "EBB_KAFKA_PASSWORD_FILE=/etc/ebb/secrets/kafka",
		"sources/a.yaml":        "${file:secrets/key-dsn}",
		"consumers/b.yml":       "${file:secrets/key}",
		"consumers/b.test.yaml": "",
		"prod/database.env":     database + "OWNER_DSN=o?sslkey=secrets/owner.key\nCONSOLE_DSN=c?sslkey=secrets/console.key",
		"prod/database.env.bak": "OWNER_DSN=o?sslkey=secrets/owner.key",
		"prod/encryption.env":   "EBB_ENCRYPTION_KEY_FILE=secrets/keyring",
		"prod/sources.env":      "S=s",
		"prod/key-dsn":          "postgres://host.docker.internal?sslrootcert=secrets/ca.pem",
		"prod/ca.pem":           "",
		"prod/console.key":      "",
		"prod/kafka":            "",
		"prod/key":              "api",
		"prod/keyring":          "",
		"prod/owner.key":        "",
		"prod/users/users.yaml": "",
	})
	require.NoError(t, err, out)
	require.Contains(t, out, "warning: key-dsn refers to host.docker.internal")
	require.Contains(t, out, "warning: skipped prod/database.env.bak, because no setting mentions")
	require.Contains(t, out, "warning: skipped prod/users, because a Secret has no subdirectories")
	require.Equal(t, 2, strings.Count(out, "skipped"), out)
	require.Equal(t, "api", objects["ebb-pipeline-secrets/key"])

	keys := map[string][]string{}
	for _, path := range slices.Sorted(maps.Keys(objects)) {
		object, key, _ := strings.Cut(path, "/")
		keys[object] = append(keys[object], key)
	}
	require.Equal(t, map[string][]string{
		"ebb-source-files":      {"a.yaml"},
		"ebb-destination-files": {"b.yml"},
		"ebb-database":          {"CDC_DSN", "CONSOLE_DSN", "OWNER_DSN", "PIPELINE_DSN"},
		"ebb-encryption-env":    {"EBB_ENCRYPTION_KEY_FILE"},
		"ebb-source-env":        {"S"},
		"ebb-shared-secrets":    {"kafka"},
		"ebb-owner-secrets":     {"ca.pem", "key-dsn", "keyring", "owner.key"},
		"ebb-pipeline-secrets":  {"ca.pem", "key", "key-dsn", "keyring"},
		"ebb-console-secrets":   {"console.key", "keyring"},
		"ebb-cdc-secrets":       {"ca.pem", "key-dsn"},
	}, keys)
}

// A removed destination still undoes its steps.
func TestUpload_UpdatesFileThatIsNoLongerMentioned(t *testing.T) {
	objects, out, err := upload(t, map[string]string{"cluster/ebb-pipeline-secrets/key": "old", "prod/key": "new"})
	require.NoError(t, err, out)
	require.Equal(t, "new", objects["ebb-pipeline-secrets/key"])
	require.NotContains(t, out, "skipped")
}

func TestUpload_RefusesToRemoveKeys(t *testing.T) {
	for _, c := range []struct{ name, object, key string }{
		{"missing env file", "ebb-encryption-env", "EBB_ENCRYPTION_KEY"},
		{"missing variable", "ebb-source-env", "OTHER"},
		{"missing file", "ebb-pipeline-secrets", "key"},
	} {
		t.Run(c.name, func(t *testing.T) {
			live := c.object + "/" + c.key
			objects, out, err := upload(t, map[string]string{"cluster/" + live: "live", "sources/a.yaml": "", "prod/sources.env": "S=s"})
			require.Error(t, err)
			require.Contains(t, out, `kubectl -n ebb patch secret `+c.object+` -p '{"data":{"`+c.key+`":null}}'`)
			require.Equal(t, map[string]string{live: "live"}, objects)
		})
	}
}

func TestUpload_ChangesNothingIfSecretsCannotBeRead(t *testing.T) {
	objects, out, err := upload(t, map[string]string{"unreachable": ""})
	require.Error(t, err, out)
	require.Empty(t, objects)
}

func TestUpload_NeverSendsSecretsOfCompose(t *testing.T) {
	files := map[string]string{"secrets/database.env": database, "sources/a.yaml": "a"}
	_, out, err := runUpload(t, files, "ebb")
	require.Error(t, err)
	require.Contains(t, out, "the first upload needs a directory of secrets")

	files["cluster/ebb-database/OWNER_DSN"] = "live"
	objects, out, err := runUpload(t, files, "ebb")
	require.NoError(t, err, out)
	require.Equal(t, map[string]string{"ebb-database/OWNER_DSN": "live", "ebb-source-files/a.yaml": "a"}, objects)

	objects, out, err = runUpload(t, files, "ebb", "./secrets/")
	require.Error(t, err)
	require.Contains(t, out, "another directory")
	require.Equal(t, map[string]string{"ebb-database/OWNER_DSN": "live"}, objects)
}

func TestUpload_ReadsVariablesAsComposeDoes(t *testing.T) {
	for text, want := range map[string]string{
		`V='s3cret$1 # x' # comment`: "s3cret$1 # x",
		`V="a ${A} $$A"`:             "a 1 $A",
		`V=x://${A}@h?a=$A&b#c  # d`: "x://1@h?a=1&b#c",
		"export V=${REGION}\r":       "eu",
		"V=`id`;*":                   "`id`;*",
		`V=`:                         "",
	} {
		objects, out, err := upload(t, map[string]string{"prod/destinations.env": "# comment\n\nA=1\n" + text})
		require.NoError(t, err, out)
		require.Subset(t, objects, map[string]string{"ebb-destination-env/V": want}, text)
	}
}

func TestUpload_ChangesNothingAfterMistake(t *testing.T) {
	for _, c := range []struct{ file, text, want string }{
		{"sources.env", "V=${UNSET}", "sources.env:1: UNSET is not set"},
		{"sources.env", "V=${A:-b}", "only ${NAME} is supported"},
		{"sources.env", "V='a\nb'", "must be on one line"},
		{"sources.env", `V="a\nb"`, "have no escapes"},
		{"sources.env", "\nV", "sources.env:2: expected NAME=VALUE"},
		{"database.env", "", "set OWNER_DSN"},
		{"a b", "", "only letters"},
	} {
		objects, out, err := upload(t, map[string]string{"sources/a.yaml": "${file:secrets/a b}", "prod/" + c.file: c.text})
		require.Error(t, err)
		require.Contains(t, out, c.want)
		require.Empty(t, objects)
	}
}
