// Package video tests video streams on real processes that are killed, frozen and overloaded, and
// measures their speed. Run it with `make video-kills` and `make bench-video`.
package video
