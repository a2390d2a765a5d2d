// Package delivery kills nodes of a cluster of real `runnel server` processes while they
// deliver, and checks by content that every record that was accepted is at its destination or
// was set aside, that no object was ever seen in part, and that no record is in two objects
// or two rows of a table.
// Its test has the build tag faults; `make delivery` runs it.
package delivery
