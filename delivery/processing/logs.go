package processing

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// logEnvelope is how CloudWatch Logs sends events to who has subscribed.
type logEnvelope struct {
	MessageType string `json:"messageType"`
	LogEvents   []struct {
		Message string `json:"message"`
	} `json:"logEvents"`
}

// messages returns the messages of the envelopes in data, each followed by lineEnd.
func messages(data []byte, lineEnd string) (all [][]byte, err error) {
	if err := checkValues(data, maxEnvelopeValues); err != nil {
		return nil, fmt.Errorf("the record is too large for a CloudWatch Logs envelope: %w", err)
	}
	for envelopes := json.NewDecoder(bytes.NewReader(data)); ; {
		var e logEnvelope
		err := envelopes.Decode(&e)
		if err == io.EOF {
			return all, nil
		}
		if err != nil {
			return nil, fmt.Errorf("the record is not a CloudWatch Logs envelope: %w", err)
		}
		switch e.MessageType {
		case "DATA_MESSAGE":
			if len(all)+len(e.LogEvents) > mostParts {
				return nil, errParts
			}
			for _, event := range e.LogEvents {
				all = append(all, []byte(event.Message+lineEnd))
			}
		case "CONTROL_MESSAGE": // tells that the subscription works
		default:
			return nil, errors.New("the record is not a CloudWatch Logs envelope: messageType is missing")
		}
	}
}
