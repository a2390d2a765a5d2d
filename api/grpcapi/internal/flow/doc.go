// Package flow controls how much a subscription may send, and when.
package flow
