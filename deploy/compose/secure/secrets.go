package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/ebbline/ebb/internal/process/names"
)

// Secrets directories, one per container or kind of container.
const (
	dirKafka    = "kafka"
	dirGrants   = "grants"
	dirPostgres = "postgres"
	dirRegistry = "registry"
	dirConnect  = "connect"
	dirSetup    = "setup"
	dirOwner    = "owner"
	dirProducer = "producer"
	dirPipeline = "pipeline"
	dirRelay    = "relay"
	dirConsole  = "console"
	dirMonitor  = "monitor"
)

// complete is a marker file that is written last. If it is missing, all secrets are regenerated.
const complete = "grants/complete"

// makeSecrets generates the secrets unless they already exist.
func makeSecrets(root string, renew bool) error {
	_, err := os.Stat(filepath.Join(root, complete))
	there := err == nil
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	files := map[string][]byte{}
	if !there || renew {
		if err := certificates(files); err != nil {
			return err
		}
	}
	if !there {
		passwords(files)
	}
	for name, text := range files {
		if err := put(filepath.Join(root, name), text); err != nil {
			return err
		}
	}
	fmt.Printf("secrets: %d files written\n", len(files))
	return put(filepath.Join(root, complete), nil)
}

// put replaces a file atomically. The file is world-readable because each container runs as its own
// image's user, so access is controlled by which containers mount the directory.
func put(path string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	tmp := path + ".tmp"
	if err := os.WriteFile(tmp, text, 0o444); err != nil {
		return err
	}
	return os.Rename(tmp, path)
}

// passwords generates the passwords for the PostgreSQL roles and Kafka users, and places each in
// the directories of the server and its clients.
func passwords(files map[string][]byte) {
	database := func(role, name string, clients ...string) {
		password := rand.Text()
		files[dirPostgres+"/"+role] = []byte(password)
		for _, dir := range clients {
			files[dir+"/pgpass"] = fmt.Appendf(files[dir+"/pgpass"], "postgres:5432:%s:%s:%s\n", name, role, password)
		}
		switch role {
		case "cdc", "orders_cdc":
			files[dirConnect+"/"+role+"-password"] = []byte(password)
		case "registry":
			files[dirRegistry+"/registry.properties"] = fmt.Appendf(nil, "apicurio.datasource.password=%s\n", password)
		}
	}
	database("postgres", "postgres")
	database("ebb", "ebb", dirOwner, dirMonitor)
	database("pipeline", "ebb", dirPipeline)
	database("console", "ebb", dirConsole)
	database("cdc", "ebb", dirRelay)
	database("registry", "registry")
	database("producer", "orders", dirProducer)
	database("orders_cdc", "orders", dirOwner, dirMonitor, dirRelay)
	for _, u := range users(names.Default) { // every namespace has the same users
		password := rand.Text()
		files[dirGrants+"/"+u.name] = []byte(password)
		files[u.name+"/kafka-password"] = []byte(password)
		if u.name == dirConnect {
			files[dirConnect+"/kafka-jaas"] = []byte(jaas(u.name, password))
		}
	}
}

// jaas returns the JAAS login configuration for a Java client.
func jaas(user, password string) string {
	return strings.Join([]string{
		"org.apache.kafka.common.security.scram.ScramLoginModule required", `username="` + user + `"`, `password="` + password + `";`,
	}, " ")
}
