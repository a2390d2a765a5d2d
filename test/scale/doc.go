// Package scale runs a large cluster in simulated time. Its test is part of `make test-all`.
package scale
