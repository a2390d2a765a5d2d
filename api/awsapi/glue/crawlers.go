package glue

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/lake/crawler"
)

var (
	namedCrawler = shapes.Required("Name", name, "the crawler")
	ofCrawler    = shapes.Required("CrawlerName", name, "the crawler")
	schedule     = shapes.Optional("Schedule", shapes.Text(0, 256),
		"such as `cron(15 12 * * ? *)`, in UTC; empty for none")

	crawlerTargets = shapes.Structure("CrawlerTargets",
		shapes.Optional("S3Targets", shapes.List(shapes.Structure("S3Target",
			shapes.Required("Path", location, "a folder: `s3://BUCKET/FOLDER/`"),
			shapes.Optional("Exclusions", shapes.List(name, 0, 100), "glob patterns of keys to skip, relative to the folder"),
			shapes.Optional("SampleSize", shapes.Integer(1, 249), "files to read in each folder; all by default"),
			missing("ConnectionName", shape.String), missing("EventQueueArn", shape.String), missing("DlqEventQueueArn", shape.String),
		), 0, 100), "the folders"),
		missing("JdbcTargets", shape.List), missing("MongoDBTargets", shape.List), missing("DynamoDBTargets", shape.List), missing("CatalogTargets", shape.List),
		missing("DeltaTargets", shape.List), missing("IcebergTargets", shape.List), missing("HudiTargets", shape.List), missing("LineageTargets", shape.List),
	)
)

func crawlerDefinition(creating bool) []shape.Member {
	return []shape.Member{
		{Name: "Role", Shape: text, Required: creating, Doc: "the name or ARN of a role; if no such role exists, the crawler has the caller's rights"},
		{Name: "Targets", Shape: crawlerTargets, Required: creating, Doc: "what to crawl"},
		{Name: "DatabaseName", Shape: name, Required: creating, Doc: "gets the tables, and is created if it is missing"},
		shapes.Optional("Description", text, "free text"),
		schedule,
		shapes.Optional("TablePrefix", shapes.Matching(0, 128, line), "begins the names of new tables"),
		shapes.Optional("SchemaChangePolicy", shapes.Structure("SchemaChangePolicy",
			shapes.Optional("UpdateBehavior", shapes.Enum(crawler.Log, crawler.Update), "for changed columns; UPDATE_IN_DATABASE by default"),
			shapes.Optional("DeleteBehavior", shapes.Enum(crawler.Log, crawler.Delete, crawler.Deprecate), "for folders that are gone; DEPRECATE_IN_DATABASE by default"),
		), "what later crawls change"),
		shapes.Optional("RecrawlPolicy", shapes.Structure("RecrawlPolicy",
			shapes.Optional("RecrawlBehavior", shapes.Enum(crawler.Everything, crawler.NewFoldersOnly, "CRAWL_EVENT_MODE"), "CRAWL_EVENT_MODE is rejected"),
		), "what later crawls read"),
		shapes.Optional("Configuration", text, "JSON; see [crawlers](../../services/query/crawlers.md#configuration)"),
		shapes.Unsupported("Classifiers", shapes.List(name, 0, 50)),
		shapes.Optional("LineageConfiguration", shapes.Structure("LineageConfiguration", shapes.Optional("CrawlerLineageSettings", shapes.Enum("DISABLE"), "the default")), "lineage is not supported"),
		shapes.Optional("LakeFormationConfiguration", shapes.Structure("LakeFormationConfiguration", missing("UseLakeFormationCredentials", shape.Boolean), missing("AccountId", shape.String)),
			"Lake Formation is not supported"),
		missing("CrawlerSecurityConfiguration", shape.String),
	}
}

func crawlerID(r *awsapi.Request, name string) crawler.ID {
	return crawler.ID{Realm: r.Caller.Realm, Name: name}
}

func crawlerARN(member string) func(*awsapi.Request) (string, error) {
	return func(r *awsapi.Request) (string, error) { return crawlerID(r, r.Text(member)).ARN(), nil }
}

// crawlerCommand is an operation that changes one crawler and returns nothing.
type crawlerCommand struct {
	name, doc string
	members   []shape.Member // the first names the crawler
	errors    []string
	do        func(context.Context, *awsapi.Request, crawler.ID) error
}

func (c crawlerCommand) operation() awsapi.Operation {
	return awsapi.Operation{
		Name: c.name, Doc: c.doc, Input: shapes.Structure(c.name+"Request", c.members...),
		Errors: append(c.errors, codeEntityNotFound), Resource: crawlerARN(c.members[0].Name),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return shapes.Empty(c.do(ctx, r, crawlerID(r, r.Text(c.members[0].Name))))
		},
	}
}

func (s service) crawlerOperations() (all []awsapi.Operation) {
	byID := func(do func(context.Context, crawler.ID) error) func(context.Context, *awsapi.Request, crawler.ID) error {
		return func(ctx context.Context, _ *awsapi.Request, id crawler.ID) error { return do(ctx, id) }
	}
	pause := func(pause bool) func(context.Context, *awsapi.Request, crawler.ID) error {
		return byID(func(ctx context.Context, id crawler.ID) error { return s.crawlers.PauseSchedule(ctx, id, pause) })
	}
	named, of, running := []shape.Member{namedCrawler}, []shape.Member{ofCrawler}, []string{crawler.CodeRunning}
	create := slices.Concat(named, crawlerDefinition(true), []shape.Member{shapes.Optional("Tags", tagMap, "the crawler's tags")})
	for _, c := range []crawlerCommand{
		{"CreateCrawler", "Creates a crawler.", create, []string{codeAlreadyExists, codeNumberLimitExceeded}, s.createCrawler},
		{"UpdateCrawler", "Replaces the given settings. A crawler without a role then runs with the caller's rights.", slices.Concat(named, crawlerDefinition(false)), running, s.updateCrawler},
		{"DeleteCrawler", "Deletes a crawler. Its tables stay.", named, running, byID(s.crawlers.Delete)},
		{"StartCrawler", "Starts a crawl.", named, []string{crawler.CodeRunning, codeNumberLimitExceeded}, byID(s.crawlers.Start)},
		{"StopCrawler", "Stops a crawl. What it has written to the catalog stays.", named, []string{crawler.CodeNotRunning, crawler.CodeStopping}, byID(s.crawlers.Stop)},
		{"UpdateCrawlerSchedule", "Replaces or removes a crawler's schedule.", []shape.Member{ofCrawler, schedule}, nil, s.updateSchedule},
		{"StartCrawlerSchedule", "Resumes a crawler's schedule.", of, []string{crawler.CodeNoSchedule, crawler.CodeScheduled}, pause(false)},
		{"StopCrawlerSchedule", "Pauses a crawler's schedule.", of, []string{crawler.CodeNotScheduled}, pause(true)},
	} {
		op := c.operation()
		if op.Input.Index([]byte("DatabaseName")) >= 0 {
			ofCatalog(&op)
		}
		all = append(all, op)
	}
	return append(all, s.getCrawler(), s.batchGetCrawlers(), s.getCrawlers(), s.listCrawlers(), s.getCrawlerMetrics(), s.listCrawls())
}

func (s service) createCrawler(ctx context.Context, r *awsapi.Request, id crawler.ID) error {
	var in struct {
		crawler.Definition
		Tags map[string]string
	}
	if err := takeAll(r.Struct, &in); err != nil {
		return err
	}
	return s.crawlers.Create(ctx, id.Realm, in.Definition, crawler.Owner(principal.Of(&r.Caller)), in.Tags)
}

func (s service) updateCrawler(ctx context.Context, r *awsapi.Request, id crawler.ID) error {
	return s.crawlers.Update(ctx, id, crawler.Owner(principal.Of(&r.Caller)), func(d *crawler.Definition) error {
		if r.Has("Targets") {
			d.Targets.S3Targets = nil // decoding would merge the new targets into the old
		}
		return takeAll(r.Struct, d)
	})
}

func (s service) updateSchedule(ctx context.Context, r *awsapi.Request, id crawler.ID) error {
	return s.crawlers.SetSchedule(ctx, id, r.Text("Schedule"))
}
