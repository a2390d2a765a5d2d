// Package redact removes secrets from stored documents before they enter a backup. It works on their
// JSON, so that the broker does not depend on the packages that define them.
package redact

import (
	"encoding/json"
	"fmt"
)

// Missing replaces a secret. No request can contain it.
const Missing = "\x00missing"

// deliverySecrets names the secret member of each destination in a delivery stream's definition.
// TestEverySecretIsRedacted in delivery/definition fails if one is left out.
var deliverySecrets = map[string]string{
	"http": "accessKey", "kafka": "password", "redshift": "password", "search": "password", "splunk": "token", "stream": "key",
}

type object = map[string]json.RawMessage

// Delivery returns the encoded definition of a delivery stream with Missing in place of each secret.
func Delivery(encoded []byte) ([]byte, error) {
	var definition object
	if err := json.Unmarshal(encoded, &definition); err != nil {
		return nil, fmt.Errorf("decode the definition of a delivery stream: %w", err)
	}
	for name, secret := range deliverySecrets {
		if definition[name] == nil {
			continue
		}
		var destination object
		if err := json.Unmarshal(definition[name], &destination); err != nil {
			return nil, fmt.Errorf("decode the destination of a delivery stream: %w", err)
		}
		if destination[secret] != nil { // an empty secret is not encoded
			destination[secret], _ = json.Marshal(Missing)  // a string always encodes
			definition[name], _ = json.Marshal(destination) // and so does what was just decoded
		}
	}
	return json.Marshal(definition)
}
