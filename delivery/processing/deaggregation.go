package processing

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"strings"
)

// separator returns the function that splits a record into its JSON values, or into the texts
// between delimiters.
func separator(c *Config) (func(data []byte) ([][]byte, error), error) {
	switch kind := c.keyword("SubRecordType", ""); kind {
	case "JSON":
		return values, nil
	case "DELIMITED":
		delimiter, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.TrimSpace(c.value("Delimiter", "")), "="))
		if err != nil || len(delimiter) == 0 {
			return nil, invalid("Delimiter of processor %s must be given in base64, such as Cg== for a line feed", c.Type)
		}
		return func(data []byte) (parts [][]byte, err error) {
			for part := range bytes.SplitSeq(data, delimiter) {
				if len(part) > 0 {
					parts = append(parts, part)
				}
				if len(parts) > mostParts {
					return nil, errParts
				}
			}
			return parts, nil
		}, nil
	default:
		return nil, invalid("SubRecordType of processor %s must be JSON or DELIMITED, not %.50q", c.Type, kind)
	}
}

// values are the JSON values that stand in data one after the other.
func values(data []byte) (all [][]byte, err error) {
	for in := json.NewDecoder(bytes.NewReader(data)); ; {
		var one json.RawMessage
		err := in.Decode(&one)
		if err == io.EOF {
			return all, nil
		}
		if err != nil {
			return nil, fmt.Errorf("the record is not JSON: %w", err)
		}
		if all = append(all, one); len(all) > mostParts {
			return nil, errParts
		}
	}
}
