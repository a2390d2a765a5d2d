package rpc

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/internal/warehouse"
	"github.com/runnel-io/runnel/service/internal/warehouse/redshiftsql"
	"github.com/runnel-io/runnel/service/querysvc/internal/charts"
	"github.com/runnel-io/runnel/service/querysvc/internal/executor"
)

var chartTypes = map[runnelv1.ChartType]charts.Type{
	runnelv1.ChartType_CHART_TYPE_TABLE:   charts.Table,
	runnelv1.ChartType_CHART_TYPE_LINE:    charts.Line,
	runnelv1.ChartType_CHART_TYPE_BAR:     charts.Bar,
	runnelv1.ChartType_CHART_TYPE_SCATTER: charts.Scatter,
	runnelv1.ChartType_CHART_TYPE_MAP:     charts.Map,
}

// PutChart implements runnelv1.QueryServiceServer.
func (s *Server) PutChart(ctx context.Context, req *runnelv1.PutChartRequest) (*runnelv1.PutChartResponse, error) {
	realm, err := s.realm(ctx, req)
	c := chartFromProto(req.GetChart())
	if err := cmp.Or(err, c.Check(), checkName("workgroup", c.WorkGroup), checkName("stream", c.Stream)); err != nil {
		return nil, err
	}
	if c.Warehouse != "" {
		if err := redshiftsql.CheckReadOnly(c.SQL); err != nil {
			return nil, invalid("a chart's SQL must be one statement that only reads: %v", err)
		}
	} else if !executor.Classify(c.SQL).ReadOnly {
		return nil, invalid("a chart's SQL must be one statement that only reads, such as SELECT")
	}
	return &runnelv1.PutChartResponse{}, s.Charts.Put(ctx, realm, c, req.GetCreateOnly())
}

// ListCharts implements runnelv1.QueryServiceServer.
func (s *Server) ListCharts(ctx context.Context, req *runnelv1.ListChartsRequest) (*runnelv1.ListChartsResponse, error) {
	realm, err := s.realm(ctx, req)
	if err != nil {
		return nil, err
	}
	all, err := s.Charts.List(ctx, realm)
	if err != nil {
		return nil, err
	}
	warehouses := s.Warehouses.Names(warehouse.Caller{Account: realm.Account, Authorize: prober(ctx)})
	return &runnelv1.ListChartsResponse{Charts: lists.Map(all, chartToProto), Warehouses: warehouses}, nil
}

// DeleteChart implements runnelv1.QueryServiceServer.
func (s *Server) DeleteChart(ctx context.Context, req *runnelv1.DeleteChartRequest) (*runnelv1.DeleteChartResponse, error) {
	realm, err := s.realm(ctx, req)
	if err != nil {
		return nil, err
	}
	return &runnelv1.DeleteChartResponse{}, s.Charts.Delete(ctx, realm, req.GetName())
}

func chartFromProto(c *runnelv1.Chart) charts.Chart {
	return charts.Chart{
		Name: c.GetName(), Type: chartTypes[c.GetType()], SQL: c.GetSql(), Database: c.GetDatabase(), WorkGroup: c.GetWorkgroup(),
		X: c.GetX(), Y: c.GetY(), Series: c.GetSeries(), Stream: c.GetStream(), StreamSeconds: c.GetStreamSeconds(),
		Warehouse: c.GetWarehouse(), NumberColumns: c.GetNumberColumns(), TimeColumns: c.GetTimeColumns(),
	}
}

func chartToProto(c charts.Chart) *runnelv1.Chart {
	out := &runnelv1.Chart{
		Name: c.Name, Sql: c.SQL, Database: c.Database, Workgroup: c.WorkGroup,
		X: c.X, Y: c.Y, Series: c.Series, Stream: c.Stream, StreamSeconds: c.StreamSeconds,
		Warehouse: c.Warehouse, NumberColumns: c.NumberColumns, TimeColumns: c.TimeColumns,
	}
	for number, name := range chartTypes {
		if name == c.Type {
			out.Type = number
		}
	}
	return out
}
