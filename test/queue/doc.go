// Package queue tests queues on real processes that are killed and frozen. Run it with `make queue-kills`.
package queue
