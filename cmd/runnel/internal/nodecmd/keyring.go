package nodecmd

import (
	"log/slog"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/local"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/keyring"
)

// openKeyring opens the key ring of a server, if it has one.
func openKeyring(cfg *config.Node, log *slog.Logger) (keyring.KMS, error) {
	if cfg.Keyring == "" {
		return nil, nil //nolint:nilnil // no key ring is no fault
	}
	f, err := keyring.Open(cfg.Keyring, log)
	if err != nil {
		return nil, local.KeyringFailure(cfg.Keyring, err)
	}
	return f, nil
}

// devKeyring opens the key ring of "runnel dev", which makes one.
func devKeyring(cfg *config.Node, log *slog.Logger) (keyring.KMS, error) {
	if cfg.Keyring != "" {
		return openKeyring(cfg, log)
	}
	if err := makeDataDir(cfg); err != nil {
		return nil, err
	}
	path := config.DefaultKeyring(cfg.DataDir)
	f, err := keyring.OpenDefault(path, time.Now(), log)
	if err != nil {
		return nil, local.KeyringFailure(path, err)
	}
	return f, nil
}
