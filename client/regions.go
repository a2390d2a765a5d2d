package client

import (
	"context"

	"google.golang.org/grpc/metadata"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// Regions holds what is needed to name resources in other regions. The name of a stream in
// region r of the caller's account is Home.Full(stream.Realm{Account: Account, Region: r}, name).
type Regions struct {
	Home    stream.Realm // of resources that have plain names
	Account string       // of the caller
	Matches []string     // the full names that were found; at most 100
}

// Regions returns the cluster's own account and region. If name is not empty, it also finds the
// streams, or delivery streams, with that plain name that the caller may list or describe.
func (c *Client) Regions(ctx context.Context, name string, delivery bool) (r Regions, err error) {
	resp, err := runnelv1.NewRegionServiceClient(c.ReadConn()).GetRegions(ctx, &runnelv1.GetRegionsRequest{Name: name, Delivery: delivery})
	return Regions{stream.Realm{Account: resp.GetHomeAccount(), Region: resp.GetHomeRegion()}, resp.GetCallerAccount(), resp.GetMatches()}, err
}

// ListingRegion returns a context with which ListStreams, Deliveries and Schemas list one region
// of the caller's account. Other calls are not affected: they take full names.
func ListingRegion(ctx context.Context, region string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, wire.ListRegion, region)
}
