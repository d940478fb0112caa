package ebb

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/ebbline/ebb/internal/destinations/awsauth"
	"github.com/ebbline/ebb/internal/parse/address"
	"github.com/ebbline/ebb/internal/parse/timetext"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/internal/store/service"
)

// readSettings adds the variables of `ebb run all` that a consumers.Config lacks. An unset one leaves a zero value, which
// selects the same default as in that command.
func readSettings(svc service.Service) (services.RunConfig, error) {
	var cfg services.RunConfig
	access := services.Access{Operator: process.Name()}
	cfg.HTTP = "127.0.0.1:0"
	err := errors.Join(
		read(&cfg.HTTP, "EBB_HTTP", parseListener),
		read(&access.UsersFile, "EBB_USERS", parseName),
		read(&access.AllowAnyone, "EBB_ALLOW_ANYONE", parseBool),
		read(&cfg.Keep, "EBB_KEEP", parseDuration),
		read(&cfg.AuditInterval, "EBB_AUDIT_INTERVAL", parseDuration),
		read(&cfg.MemoryBudget, "EBB_MEMORY_BUDGET", parseMebibytes),
		read(&cfg.Lossless, "EBB_FAILOVER", parseLossless),
		read(&svc.Slot, "EBB_SLOT", parseName),
		services.RejectSeparateSettings("ebb.Run"),
	)
	if err != nil {
		return cfg, err
	}

	svc.Name = heartbeat.Library
	if svc.AWSCredentials == nil {
		svc.AWSCredentials = awsauth.KafkaCredentials()
	}
	cfg.Service = svc
	cfg.Gate, err = access.NewGate(cfg.HTTP, svc.Logger)
	return cfg, err
}

// read parses a variable into setting, unless the variable is empty. No error of parse may quote the text, which could be
// a misplaced secret.
func read[T any](setting *T, variable string, parse func(text string) (T, error)) error {
	text := os.Getenv(variable)
	if text == "" {
		return nil
	}
	value, err := parse(text)
	if err != nil {
		return fmt.Errorf("%s %w", variable, err)
	}
	*setting = value
	return nil
}

func parseListener(text string) (string, error) { return text, address.CheckListener(text) }

func parseName(text string) (string, error) { return text, address.CheckNoCredentials(text) }

func parseBool(text string) (bool, error) {
	value, err := strconv.ParseBool(text)
	if err != nil {
		return false, errors.New("must be true or false")
	}
	return value, nil
}

func parseDuration(text string) (time.Duration, error) {
	value, err := timetext.ParseDuration(text)
	if err != nil {
		return 0, errors.New("must be a duration, such as 30s or 90d")
	}
	if value <= 0 {
		return 0, errors.New("must be positive")
	}
	return value, nil
}

// parseMebibytes returns the size in bytes.
func parseMebibytes(text string) (int64, error) {
	value, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return 0, errors.New("must be an integer")
	}
	if value < 1 {
		return 0, errors.New("must be at least 1")
	}
	return value << 20, nil
}

func parseLossless(text string) (bool, error) {
	if text != "lossy" && text != "lossless" {
		return false, errors.New("must be lossy or lossless")
	}
	return text == "lossless", nil
}
