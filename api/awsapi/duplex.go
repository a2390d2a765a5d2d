package awsapi

import (
	"net/http"
	"time"
)

// This file manages the connection of a request whose response is sent while its body arrives.

const (
	drainTimeout = 2 * time.Second
	drainIdle    = 100 * time.Millisecond
)

// enableDuplex lets a handler respond before it has read the body of r.
func enableDuplex(w http.ResponseWriter, r *http.Request) {
	if r.ProtoMajor != 1 || http.NewResponseController(w).EnableFullDuplex() != nil {
		return // HTTP/2 is always full duplex, and a call within the process has no connection
	}
	if r.Header.Get("Expect") != "" {
		w.WriteHeader(http.StatusContinue) // or the client takes the early response to mean that its body is unwanted
	}
	w.Header().Set("Connection", "close") // the body may never be read to its end
}

// drainDuplex flushes the response, and then briefly discards what is still arriving. A client that reads only
// after it has sent everything would otherwise see a reset connection instead of the error.
func drainDuplex(control *http.ResponseController, r *http.Request) {
	buf := make([]byte, 8<<10)
	err := control.Flush()
	for end := time.Now().Add(drainTimeout); err == nil && time.Now().Before(end); {
		_ = control.SetReadDeadline(time.Now().Add(drainIdle)) // fails only if the connection has no deadlines
		_, err = r.Body.Read(buf)
	}
}
