// Package damage tests repair on whole nodes in simulated time. Their disks are in memory, and get flipped
// bytes, unreadable sectors and lost files.
package damage
