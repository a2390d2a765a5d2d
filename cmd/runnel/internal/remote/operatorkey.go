package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/wholefile"
)

// OperatorPolicy allows everything, including the management of keys, nodes and backups.
const OperatorPolicy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}`

// keyIDPrefix begins the ID of every access key that a node issues.
const keyIDPrefix = "RNL"

// useOperatorKey applies --operator-key. An operator's certificate manages a cluster but gives no access to
// its data, and "runnel cluster init" cannot create an access key, because the cluster does not exist yet.
//
// Other credentials in the environment are ignored, because they belong to AWS or to an object store.
func (r *Remote) useOperatorKey(ctx context.Context) error {
	if r.operatorKey == "" || r.Config.AccessKey != "" || strings.HasPrefix(os.Getenv("AWS_ACCESS_KEY_ID"), keyIDPrefix) {
		return nil
	}
	r.unsigned = true
	if r.about.OperatorsOnly && r.Config.Cert != "" {
		return nil
	}
	if _, err := os.Stat(r.operatorKey); errors.Is(err, fs.ErrNotExist) {
		if r.about.OperatorsOnly {
			return nil
		}
		if err := r.createOperatorKey(ctx); err != nil {
			return err
		}
	}
	r.Config.AccessKey = r.operatorKey
	return nil
}

func (r *Remote) createOperatorKey(ctx context.Context) error {
	c, err := r.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	k, err := c.CreateKey(ctx, client.KeySpec{User: "operator", Policies: []string{OperatorPolicy}})
	if err != nil {
		return fmt.Errorf("create the access key for --operator-key: %w", err)
	}
	text, err := json.Marshal(Key{ID: k.ID, Secret: k.Secret, Account: k.Account, User: k.User, Status: "active", Created: cli.Moment(k.Created), Policies: k.Policies})
	if err == nil {
		err = wholefile.Create(r.operatorKey, append(text, '\n'), 0o600)
	}
	switch {
	case err == nil:
		fmt.Fprintf(r.Err, "created the operator's access key %s, in %s\n", k.ID, cli.Home(r.operatorKey))
		return nil
	case errors.Is(err, fs.ErrExist): // another command was faster
		return c.DeleteKey(ctx, k.ID)
	}
	return errors.Join(cli.Usage("--operator-key: %w", err), c.DeleteKey(ctx, k.ID))
}

// explainOperatorKey adds advice if the cluster rejects the saved key, as it does after a restore.
func (r *Remote) explainOperatorKey(err error) error {
	if err == nil || !r.unsigned || r.Config.AccessKey == "" || !strings.Contains(err.Error(), "UnrecognizedClient") {
		return err
	}
	return &cli.Failure{
		Code: cli.ExitFailed, Err: err,
		Hint: "The cluster does not accept the key in " + cli.Home(r.operatorKey) + ". Delete the file, and the next command creates a new key.",
	}
}
