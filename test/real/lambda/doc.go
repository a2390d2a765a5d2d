// Package lambda runs a function built on aws-lambda-go behind delivery streams of the real binary.
// Run make build and install.sh, then go test -tags real.
package lambda
