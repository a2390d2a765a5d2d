// Package mirror tests mirrors between real processes, under kills, partitions and reshards, and follows
// the runbooks in docs/operations/mirrors. Run it with `make test-all PARTS=mirror`.
package mirror
