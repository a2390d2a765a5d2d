// Package video tests video streams on real processes that are killed, frozen and overloaded, and
// measures their speed. Run it with `make video-kills` and `make bench-video`.
//
// The leader and the connected node are killed, frozen and stopped during uploads. Every PERSISTED fragment must
// be listed and read once, whole and in order, through every node. Another test sends 50 MB fragments and stalls
// uploads, readers and clips. Each node must stay within 512 MiB, and no ordinary put may fail.
package video
