package redshiftsql

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

const maxErrorsLimit = 100_000 // Redshift's

// Copy is a COPY from a bucket. It holds no credentials: access keys in the statement are dropped.
type Copy struct {
	Table, Columns string // as SQL
	From           string // an s3:// URL
	Role           string // "" for the caller's own rights
	Manifest       bool
	NoLoad         bool
	Compression    string // "", "gzip", "bzip2" or "zstd"
	MaxErrors      int    // the load fails at this many bad rows; at least 1
	Format         string // the remaining options, for package copycommand
}

// Copy returns nil unless the statement is a COPY from a URL.
func (s *Statement) Copy() (*Copy, error) {
	columns := s.afterName(1)
	from := s.skip(columns, "(")
	url, _ := s.literal(from + 1)
	if !s.is(0, "copy") || !s.is(from, "from") || !strings.Contains(url, "://") {
		return nil, nil
	}
	if !strings.HasPrefix(url, "s3://") {
		return nil, errors.New("COPY reads only from 's3://BUCKET/PREFIX'")
	}
	c := &Copy{Table: s.joined(span{1, columns}), Columns: s.joined(span{columns + 1, from - 1}), From: url, MaxErrors: 1}
	var format []string
	for i := from + 2; i < len(s.tokens); i++ {
		argument := s.skip(i+1, "as")
		text, hasText := s.literal(argument)
		switch option := s.word(i); option {
		case "with":
		case "manifest":
			c.Manifest = true
		case "noload":
			c.NoLoad = true
		case "gzip", "bzip2", "zstd":
			if c.Compression != "" {
				return nil, errors.New("COPY takes only one of GZIP, BZIP2 and ZSTD")
			}
			c.Compression = option
		case "maxerror":
			n, err := strconv.Atoi(s.text(argument))
			if err != nil || n > maxErrorsLimit {
				return nil, fmt.Errorf("MAXERROR needs a number from 0 to %d", maxErrorsLimit)
			}
			c.MaxErrors, i = max(n, 1), argument
		case "credentials", "iam_role", "access_key_id", "secret_access_key", "session_token":
			if !hasText && !s.match(i, "iam_role", "default") {
				return nil, fmt.Errorf("%s needs a text in single quotes", strings.ToUpper(option))
			}
			if err := c.setRole(option, text); err != nil {
				return nil, err
			}
			i = argument
		case "json", "delimiter", "quote", "null", "acceptinvchars", "dateformat", "timeformat", "region", "encoding", "ignoreheader":
			if format = append(format, option); hasText {
				format, i = append(format, strings.ReplaceAll(s.text(argument), `\\N`, `\N`)), argument
			}
		case "parquet", "orc", "avro", "shapefile", "fixedwidth", "lzop", "encrypted", "master_symmetric_key", "ssh", "job":
			return nil, fmt.Errorf("COPY does not support %s; it loads CSV, delimited text and JSON, optionally with GZIP, BZIP2 or ZSTD", strings.ToUpper(option))
		default:
			if k := s.token(i).kind; k != kindWord && k != kindNumber {
				return nil, errors.New("COPY has a text or symbol that belongs to no supported option; docs/services/query/warehouse.md lists the options")
			}
			format = append(format, s.text(i))
		}
	}
	c.Format = strings.Join(format, " ")
	return c, nil
}

func (c *Copy) setRole(option, text string) error {
	switch option {
	case "iam_role":
		c.Role = text
	case "credentials":
		for part := range strings.SplitSeq(text, ";") {
			switch key, value, _ := strings.Cut(part, "="); strings.ToLower(strings.TrimSpace(key)) {
			case "aws_iam_role":
				c.Role = strings.TrimSpace(value)
			case "", "aws_access_key_id", "aws_secret_access_key", "token":
			default:
				return errors.New("CREDENTIALS must be 'aws_iam_role=ARN' or an access key")
			}
		}
	}
	if strings.Contains(c.Role, ",arn:") || strings.Contains(c.Role, " ") {
		return errors.New("COPY takes the ARN of one role, not a chain of roles")
	}
	return nil
}
