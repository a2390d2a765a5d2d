package glue

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/internal/lake/crawler"
	"github.com/runnel-io/runnel/internal/lib/sorting"
)

const crawlersPerPage = 100

var (
	crawlerNames    = shapes.List(name, 0, 100)
	lastCrawlStatus = map[string]string{crawler.Completed: "SUCCEEDED", crawler.Failed: "FAILED", crawler.Stopped: "CANCELLED"}
)

func crawlerName(c *crawler.Crawler) string { return c.Name }

// unlessEmpty makes reply omit an empty string.
func unlessEmpty(text string) any {
	if text == "" {
		return nil
	}
	return text
}

func (s service) describeCrawler(_ *awsapi.Request, c *crawler.Crawler) map[string]any {
	d := map[string]any{
		"State": "READY", "CrawlElapsedTime": 0, "CreationTime": c.CreatedMs, "LastUpdated": c.UpdatedMs, "Version": c.Version, "Classifiers": []string{},
		"LineageConfiguration": map[string]any{"CrawlerLineageSettings": "DISABLE"}, "LakeFormationConfiguration": map[string]any{"UseLakeFormationCredentials": false},
	}
	_ = convert(c.Definition, &d) // it was decoded from JSON
	if c.Schedule != "" {
		state := "SCHEDULED"
		if c.Paused {
			state = "NOT_SCHEDULED"
		}
		d["Schedule"] = map[string]any{"ScheduleExpression": c.Schedule, "State": state}
	}
	if a := c.Active(); a != nil {
		d["State"], d["CrawlElapsedTime"] = a.State, max(0, s.crawlers.Now().UnixMilli()-a.StartMs)
	}
	if ended := c.Finished(); len(ended) > 0 {
		last := ended[0]
		d["LastCrawl"] = map[string]any{"Status": lastCrawlStatus[last.State], "StartTime": last.StartMs, "MessagePrefix": last.ID, "ErrorMessage": unlessEmpty(last.Message)}
	}
	return d
}

func (s service) getCrawler() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetCrawler", Doc: "Returns a crawler.", Input: shapes.Structure("GetCrawlerRequest", namedCrawler),
		Errors: []string{codeEntityNotFound}, Resource: crawlerARN("Name"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			c, err := s.crawlers.Get(ctx, crawlerID(r, r.Text("Name")))
			if err != nil {
				return nil, err
			}
			return reply(map[string]any{"Crawler": s.describeCrawler(r, c)})
		},
		Notes: []string{"The ErrorMessage of a crawl that succeeded holds its warnings."},
	}
}

// withCrawlers returns a handler that responds from all crawlers of the caller's account and region.
func (s service) withCrawlers(respond func(*awsapi.Request, []crawler.Crawler) (shape.Reply, error)) func(context.Context, *awsapi.Request) (shape.Reply, error) {
	return func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
		all, err := s.crawlers.List(ctx, r.Caller.Realm)
		if err != nil {
			return nil, err
		}
		return respond(r, all)
	}
}

func (s service) batchGetCrawlers() awsapi.Operation {
	return awsapi.Operation{
		Name: "BatchGetCrawlers", Doc: "Returns crawlers by name.", Input: shapes.Structure("BatchGetCrawlersRequest", shapes.Required("CrawlerNames", crawlerNames, "the crawlers")),
		Resource: func(r *awsapi.Request) (string, error) {
			return crawlerID(r, append(texts(r.Struct, "CrawlerNames"), "*")[0]).ARN(), nil
		},
		Handle: s.withCrawlers(func(r *awsapi.Request, all []crawler.Crawler) (shape.Reply, error) {
			found, absent := []any{}, []string{}
			for _, name := range texts(r.Struct, "CrawlerNames") {
				if err := r.Authorize("glue:BatchGetCrawlers", crawlerID(r, name).ARN()); err != nil {
					return nil, err
				}
				if i := slices.IndexFunc(all, func(c crawler.Crawler) bool { return c.Name == name }); i >= 0 {
					found = append(found, s.describeCrawler(r, &all[i]))
				} else {
					absent = append(absent, name)
				}
			}
			return reply(map[string]any{"Crawlers": found, "CrawlersNotFound": absent})
		}),
	}
}

func (s service) getCrawlers() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetCrawlers", Doc: "Lists crawlers, sorted by name, at most 100 on a page.", Input: shapes.Structure("GetCrawlersRequest", paging(1000)...), Resource: awsapi.WholeAccount,
		Handle: s.withCrawlers(func(r *awsapi.Request, all []crawler.Crawler) (shape.Reply, error) {
			arn := func(c *crawler.Crawler) string { return c.ID().ARN() }
			all, err := deny.Filter(r.Authorize, all, arn, "glue:GetCrawlers", "glue:GetCrawler")
			if err != nil {
				return nil, err
			}
			return listed(r, "Crawlers", all, crawlersPerPage, crawlerName, s.describeCrawler)
		}),
	}
}

func (s service) listCrawlers() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListCrawlers", Doc: "Lists the names of crawlers, at most 100 on a page.", Resource: awsapi.WholeAccount,
		Input: shapes.Structure("ListCrawlersRequest", append(paging(1000), shapes.Optional("Tags", tagMap, "only crawlers with all of these tags"))...),
		Handle: s.withCrawlers(func(r *awsapi.Request, all []crawler.Crawler) (shape.Reply, error) {
			var tags map[string]string
			if err := take(r, "Tags", &tags); err != nil {
				return nil, err
			}
			for key, wanted := range tags {
				all = slices.DeleteFunc(all, func(c crawler.Crawler) bool {
					value, found := c.Tags[key]
					return !found || value != wanted
				})
			}
			return listed(r, "CrawlerNames", all, crawlersPerPage, crawlerName, func(_ *awsapi.Request, c *crawler.Crawler) string { return c.Name })
		}),
	}
}

func (s service) getCrawlerMetrics() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetCrawlerMetrics", Doc: "Returns how long crawlers take, and how many tables their last crawls changed.", Resource: awsapi.WholeAccount,
		Input: shapes.Structure("GetCrawlerMetricsRequest", append(paging(1000), shapes.Optional("CrawlerNameList", crawlerNames, "the crawlers; all by default"))...),
		Handle: s.withCrawlers(func(r *awsapi.Request, all []crawler.Crawler) (shape.Reply, error) {
			if names := texts(r.Struct, "CrawlerNameList"); len(names) > 0 {
				all = slices.DeleteFunc(all, func(c crawler.Crawler) bool { return !slices.Contains(names, c.Name) })
			}
			return listed(r, "CrawlerMetricsList", all, crawlersPerPage, crawlerName, s.crawlerMetrics)
		}),
	}
}

func (s service) crawlerMetrics(_ *awsapi.Request, c *crawler.Crawler) map[string]any {
	var last crawler.Crawl
	var medianMs, leftMs int64
	if ended := c.Finished(); len(ended) > 0 {
		times := make([]int64, len(ended))
		for i, crawl := range ended {
			times[i] = crawl.EndMs - crawl.StartMs
		}
		slices.Sort(times)
		last, medianMs = ended[0], times[len(times)/2]
	}
	if a := c.Active(); a != nil {
		leftMs = max(0, a.StartMs+medianMs-s.crawlers.Now().UnixMilli())
	}
	return map[string]any{
		"CrawlerName": c.Name, "StillEstimating": c.Active() != nil && leftMs == 0, "TimeLeftSeconds": float64(leftMs) / 1000,
		"LastRuntimeSeconds": float64(last.EndMs-last.StartMs) / 1000, "MedianRuntimeSeconds": float64(medianMs) / 1000,
		"TablesCreated": last.Tables.Added, "TablesUpdated": last.Tables.Updated, "TablesDeleted": last.Tables.Deleted,
	}
}

func (s service) listCrawls() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListCrawls", Doc: "Lists the last 20 crawls of a crawler, newest first.",
		Input:  shapes.Structure("ListCrawlsRequest", append([]shape.Member{ofCrawler, missing("Filters", shape.List)}, paging(1000)...)...),
		Errors: []string{codeEntityNotFound}, Resource: crawlerARN("CrawlerName"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			c, err := s.crawlers.Get(ctx, crawlerID(r, r.Text("CrawlerName")))
			if err != nil {
				return nil, err
			}
			key := func(c *crawler.Crawl) string { return fmt.Sprint(math.MaxInt64-c.StartMs, c.ID) }
			sorting.Sort(c.Crawls, func(a, b crawler.Crawl) int { return strings.Compare(key(&a), key(&b)) })
			return listed(r, "Crawls", c.Crawls, crawlersPerPage, key, describeCrawl)
		},
		Notes: []string{"Summary has its own form: `Added`, `Updated` and `Deleted` counts for `Tables` and `Partitions`."},
	}
}

func describeCrawl(_ *awsapi.Request, c *crawler.Crawl) map[string]any {
	d := map[string]any{"CrawlId": c.ID, "State": crawler.Running, "StartTime": c.StartMs}
	if _, ended := lastCrawlStatus[c.State]; ended {
		summary, _ := json.Marshal(map[string]crawler.Changes{"Tables": c.Tables, "Partitions": c.Partitions}) // only numbers
		d["State"], d["EndTime"], d["Summary"], d["ErrorMessage"] = c.State, c.EndMs, string(summary), unlessEmpty(c.Message)
	}
	return d
}
