// Package tier tests tiered storage from outside, with real nodes, the AWS SDK and SeaweedFS.
// It needs Linux and the build tag faults.
package tier
