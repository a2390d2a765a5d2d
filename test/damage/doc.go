// Package damage tests repair on whole nodes in simulated time. Their disks are in memory, and get flipped
// bytes, unreadable sectors and lost files.
//
// RUNNEL_DAMAGE_SEEDS sets the number of clusters. A seed fixes the choices of faults, but not the schedule.
package damage
