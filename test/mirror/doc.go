// Package mirror tests mirrors between real processes, under kills, partitions and reshards, and follows
// the runbooks in docs/mirrors. Run it with `make test-all PARTS=mirror`.
package mirror
