package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// results are all samples, and what they were taken on. A file of them can be added to,
// so that rounds may be taken one by one.
type results struct {
	Machine string            `json:"machine"`
	Setups  map[string]string `json:"setups"` // by system
	Samples []sample          `json:"samples"`
}

func readResults(path string) (*results, error) {
	r := &results{Setups: map[string]string{}}
	if path == "" {
		return r, nil
	}
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err == nil {
		err = json.Unmarshal(b, r)
	}
	if err != nil {
		return nil, fmt.Errorf("results: %w", err)
	}
	return r, nil
}

func (r *results) write(path string) error {
	b, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(b, '\n'), 0o644)
}

// nextRound is after those that the load has.
func (r *results) nextRound(load string) int {
	next := 1
	for _, s := range r.Samples {
		if s.Load == load {
			next = max(next, s.Round+1)
		}
	}
	return next
}
