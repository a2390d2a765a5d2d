// Package services kills the nodes of one cluster while it carries a load on every service at once,
// and then checks each service's guarantee. It needs only the runnel binary and the build tag faults.
// With the tag integration and DuckDB, it also overloads every service of a node that has little memory.
// The neighboring packages test one service each, with more kinds of faults.
package services
