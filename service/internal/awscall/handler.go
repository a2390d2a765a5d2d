package awscall

import "net/http"

// ServeHTTP serves a signed request as the AWS port does, for a service that has a listener of its own.
// The client must be connected.
func (c *Client) ServeHTTP(w http.ResponseWriter, r *http.Request) { c.node.handler.ServeHTTP(w, r) }
