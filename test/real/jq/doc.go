// Package jq compares delivery/jq with Debian's jq 1.6 on generated queries and inputs.
// Run install.sh, then go test -tags real.
package jq
