// Package recovery makes a cluster of one node whose majority is lost for good out
// of what the node, and others that are left, have on disk, while they do not run. What
// a majority had and these have not is lost; Look tells what can be known of that.
//
// Everything happens in the logs (raftlog.Recover): the node goes on as after a
// restart, alone, under a new identity of the cluster, so that no lost node that
// comes back can talk to it. Positions go on so far behind what was given here that
// no number which the lost majority may have given is given again.
//
// If the data does not fit on one node, each survivor becomes a part instead; see Config.Parts.
package recovery
