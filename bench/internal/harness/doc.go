// Package harness is what the benchmark programs bench/onenode and bench/peers share. It starts
// servers, loads them, measures their processes and prints tables. It reads /proc, so it needs Linux.
//
// A scenario starts nodes, puts records between two readings of their usage, and reads the records back:
//
//	nodes := &harness.Runnel{Program: "bin/runnel", Dir: dir, Nodes: 3}
//	err := nodes.Start(ctx)
//	defer nodes.Kill()
//	c, err := nodes.Connect(2)
//	stream := harness.Stream{Client: c, Name: "load"}
//	err = stream.Create(ctx, 8)
//
//	before, err := nodes.Usage()
//	puts := harness.Puts{Callers: 16, Batch: 500, Duration: time.Minute}
//	put, err := puts.Run(ctx, stream, harness.Random(1024))
//	after, err := nodes.Usage()
//
//	read, err := stream.ReadAll(ctx, harness.Subscribe)
//	err = put.Check(read)
//
// To measure another system, start it with [Start] and give it a [Target]. The data is [Random] bytes or
// JSON [Events]. [WarmUp] repeats a load until its rate is steady, and [Puts.FanOut] runs one with subscribers.
package harness
