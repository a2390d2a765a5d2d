// Package joda compares delivery/convert/joda with Joda-Time on generated patterns and inputs.
// Run install.sh, then go test -tags real.
package joda
