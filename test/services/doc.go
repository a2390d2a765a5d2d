// Package services kills the nodes of one cluster while it carries a load on every service at once,
// and then checks each service's guarantee. It needs only the runnel binary and the build tag faults.
// The neighboring packages test one service each, with more kinds of faults.
package services
