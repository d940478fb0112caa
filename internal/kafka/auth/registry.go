package auth

import (
	"crypto/tls"

	"github.com/ebbline/ebb/schemas"
)

// Registry returns the configuration of a schema registry client.
func Registry(urls []string, lookup Lookup) (schemas.ClientConfig, error) {
	cfg := schemas.ClientConfig{URLs: urls, Username: lookup.value(RegistryUser)}
	if path := lookup.value(RegistryCA); path != "" {
		pool, err := loadCertPool(RegistryCA, path)
		if err != nil {
			return cfg, err
		}
		cfg.TLS = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: pool}
		cfg.DialTLS = dialTLS(func() (*tls.Config, error) {
			latest, err := loadCertPool(RegistryCA, path)
			return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: latest}, err
		})
	}
	path := lookup.value(RegistryPassword)
	switch {
	case cfg.Username == "" && path == "":
		return cfg, nil
	case cfg.Username == "":
		return cfg, &SettingError{RegistryUser, "required when " + RegistryPassword + " is set", "set it to the username"}
	case path == "":
		return cfg, &SettingError{RegistryPassword, "required when " + RegistryUser + " is set", "set it to a file that contains the password"}
	}
	cfg.Password = func() (string, error) { return readSecret(RegistryPassword, path) }
	_, err := cfg.Password()
	return cfg, err
}
