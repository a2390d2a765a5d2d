// Package secrets reads the secrets that the operator of a node keeps for delivery streams:
// a directory with a file for each, called after it, whose content is the JSON that Firehose
// has in AWS Secrets Manager.
package secrets

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/lib/textfile"
)

// Directory is a directory of secrets. Files are read whenever they are needed, so that a
// change counts from the next batch on.
type Directory struct{ root *os.Root }

// Open opens a directory.
func Open(dir string) (*Directory, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	return &Directory{root}, nil
}

var (
	namePattern = regexp.MustCompile(`^[A-Za-z0-9/_+=.@-]{1,512}$`)
	// suffix is what Secrets Manager puts behind names in ARNs.
	suffix = regexp.MustCompile(`-[A-Za-z0-9]{6}$`)
)

const maxBytes = 64 << 10

// Read gives members of a secret, each of which must be there. The name is what the ARN has
// behind "secret:", with or without the suffix of AWS. d may be nil.
func (d *Directory) Read(arn string, members ...string) (values []string, err error) {
	if d == nil {
		return nil, errors.New("secrets are not available: they require --delivery-secrets on the nodes, and a delivery stream in the cluster's own account")
	}
	_, secret, ok := awsarn.Parse(arn, "secretsmanager", "secret:")
	if !ok {
		return nil, fmt.Errorf("%.300q is not a secret ARN", arn)
	}
	content, err := d.file(secret)
	if errors.Is(err, os.ErrNotExist) && suffix.MatchString(secret) {
		content, err = d.file(suffix.ReplaceAllString(secret, ""))
	}
	if err != nil {
		return nil, fmt.Errorf("secret %.300q: %w", secret, err)
	}
	var said map[string]any
	if json.Unmarshal(content, &said) != nil { // whose error would quote it
		return nil, fmt.Errorf("secret %.300q is not a JSON object", secret)
	}
	for _, name := range members {
		text, ok := said[name].(string)
		if !ok || text == "" {
			return nil, fmt.Errorf("secret %.300q has no member %q", secret, name)
		}
		values = append(values, text)
	}
	return values, nil
}

func (d *Directory) file(name string) ([]byte, error) {
	if !namePattern.MatchString(name) || !filepath.IsLocal(name) || strings.HasPrefix(name, ".") || strings.Contains(name, "/.") {
		return nil, errors.New("invalid secret name")
	}
	f, err := d.root.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := textfile.ReadAll(f, maxBytes)
	if unreadable := new(os.PathError); err != nil && !errors.As(err, &unreadable) { // err may quote the secret
		err = fmt.Errorf("the file is larger than %d bytes, or is not UTF-8 or UTF-16 text", maxBytes)
	}
	return content, err
}
