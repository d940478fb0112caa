package pgserver

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
)

// cacheDir returns the download cache directory. It avoids root's own cache, which the server's
// user cannot read.
func cacheDir(who account) (string, error) {
	if who.dropPrivileges {
		return "/var/cache/ebb", nil
	}
	base, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("user cache directory: %w", err)
	}
	return filepath.Join(base, "ebb"), nil
}

// fetch downloads and unpacks a release unless it is cached. Concurrent processes unpack into
// separate directories, and the first rename wins.
func fetch(ctx context.Context, cfg Config, who account, major int) (installation, error) {
	base, err := cacheDir(who)
	if err != nil {
		return installation{}, err
	}
	release, err := findRelease(currentPlatform(), major)
	if err != nil {
		return installation{}, err
	}
	final := filepath.Join(base, "postgres-"+release.version)
	if inst, err := inspect(ctx, filepath.Join(final, "bin")); err == nil {
		return inst, nil
	}
	cfg.OnFetch(release.version)
	if err := os.MkdirAll(base, 0o755); err != nil {
		return installation{}, fmt.Errorf("create cache directory: %w", err)
	}
	tmp, err := os.MkdirTemp(base, "unpack-")
	if err != nil {
		return installation{}, fmt.Errorf("create cache directory: %w", err)
	}
	defer func() { _ = os.RemoveAll(tmp) }()
	if err := release.install(ctx, tmp); err != nil {
		return installation{}, err
	}
	if err := os.Chmod(tmp, 0o755); err != nil {
		return installation{}, fmt.Errorf("open unpacked release: %w", err)
	}
	if err := os.Rename(tmp, final); err != nil && !os.IsExist(err) {
		if inst, again := inspect(ctx, filepath.Join(final, "bin")); again == nil {
			return inst, nil
		}
		return installation{}, fmt.Errorf("rename unpacked release: %w", err)
	}
	return inspect(ctx, filepath.Join(final, "bin"))
}
