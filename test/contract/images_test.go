//go:build containers

package contract

import (
	"fmt"
	"os"
	"strings"
)

// images holds the container image names, the same ones that docker-compose.yml uses.
type images struct{ postgres, kafka, connect, registry string }

// readImages reads the image names from .env. Environment variables take precedence.
func readImages() (images, error) {
	text, err := os.ReadFile("../../.env")
	if err != nil {
		return images{}, err
	}
	set := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if name, value, found := strings.Cut(strings.TrimSpace(line), "="); found {
			set[name] = value
		}
	}
	var i images
	for name, into := range map[string]*string{
		"POSTGRES_IMAGE": &i.postgres, "KAFKA_IMAGE": &i.kafka, "CONNECT_IMAGE": &i.connect, "REGISTRY_IMAGE": &i.registry,
	} {
		*into = set[name]
		if given := os.Getenv(name); given != "" {
			*into = given
		}
		if *into == "" {
			return images{}, fmt.Errorf("%s is neither in .env nor in the environment", name)
		}
	}
	return i, nil
}
