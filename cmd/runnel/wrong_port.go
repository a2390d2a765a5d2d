package main

import "strings"

const endpointPortHint = "--endpoint takes the node's gRPC address, on port 7070 by default."

// wrongEndpointHint returns a hint if err shows that --endpoint is one of the node's HTTP ports, or "".
// grpc-go reports both cases only in the text of its errors.
func wrongEndpointHint(err error) string {
	switch text := err.Error(); {
	case strings.Contains(text, "unexpected HTTP status code received from server: 4"): // 5xx comes from a proxy
		return "That address serves HTTP, not gRPC; it is probably the port for AWS clients.\n" + endpointPortHint
	case strings.Contains(text, "error reading server preface") && strings.Contains(text, "frame too large"): // HTTP/1.1
		return "That address serves HTTP, not gRPC; it is probably the admin port.\n" + endpointPortHint
	}
	return ""
}
