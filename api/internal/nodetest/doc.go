// Package nodetest tests the gRPC and Kinesis APIs on whole nodes. Beside the internal tests of an API, these tests would make
// "go test" compile every package between that API and node a second time.
package nodetest
