// Package flow controls how much a subscription may send, and how much incoming calls may hold.
package flow
