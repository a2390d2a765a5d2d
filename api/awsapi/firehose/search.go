package firehose

import (
	"cmp"
	"net/url"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/delivery/definition"
)

const (
	failedDocuments = "FailedDocumentsOnly"
	allDocuments    = "AllDocuments"
	noRotation      = "NoRotation"
	recordIDs       = "FIREHOSE_DEFAULT"
	noIDs           = "NO_DOCUMENT_ID"
)

var (
	searchURL   = shapes.Matching(1, 512, shape.Regexp(`https?:.*`, "https://search.example.com:9200", "example.com"))
	documentIDs = shapes.Structure("DocumentIdOptions", shapes.Required("DefaultDocumentIdFormat", shapes.Enum(recordIDs, noIDs),
		recordIDs+" by default: a retried record overwrites the same document"))
	domainARN = shapes.Text(1, 512)
)

// searchKind is one of the destinations that are an index. They differ in their options.
func searchKind(service, doc string) kind {
	return kind{
		name: service, doc: doc,
		members:  func(update bool) []shape.Member { return searchMembers(service, update) },
		is:       func(d *definition.Definition) bool { return d.Search != nil && d.Search.Service == service },
		apply:    func(d *definition.Definition, r shape.Struct) error { return applySearch(service, d, r) },
		describe: describeSearch,
	}
}

// endpointOf is the member that has the URL.
func endpointOf(service string) string {
	if service == definition.OpenSearchServerless {
		return "CollectionEndpoint"
	}
	return "ClusterEndpoint"
}

func searchMembers(service string, update bool) []shape.Member {
	members := []shape.Member{
		shapes.Optional(endpointOf(service), searchURL, "the server's URL, required; AWS accepts only https"),
		demand(update)("IndexName", shapes.Text(1, 80), "the index"),
		shapes.Optional("Username", shapes.Text(1, 512), "user for basic authentication; never returned. Runnel extension"),
		shapes.Optional("Password", shapes.Text(0, 4096), "password for basic authentication; never returned. Runnel extension"),
	}
	if service != definition.OpenSearchServerless {
		members = append(members,
			shapes.Optional("DomainARN", domainARN, "not supported: use ClusterEndpoint"),
			shapes.Optional("TypeName", shapes.Text(0, 100), "the document type, for Elasticsearch before version 7"),
			shapes.Optional("IndexRotationPeriod", shapes.Enum(
				noRotation, definition.HourlyRotation, definition.DailyRotation, definition.WeeklyRotation, definition.MonthlyRotation),
				definition.DailyRotation+" by default: the record's arrival time is appended to the index name"),
			shapes.Optional("DocumentIdOptions", documentIDs, "how document IDs are assigned"),
		)
	}
	if !update {
		members = append(members, missing("VpcConfiguration"))
	}
	return append(members, commonMembers(update, 100, 900, failedDocuments, allDocuments)...)
}

func applySearch(service string, d *definition.Definition, r shape.Struct) error {
	before := d.Search
	if before == nil {
		d.Search = &definition.Search{Service: service, Common: definition.Common{BufferMiB: 5, BufferSec: 300, RetrySec: 300}}
		if service == definition.OpenSearchServerless {
			d.Search.NoIDs = true // collections of time series refuse them
		} else {
			d.Search.Rotation = definition.DailyRotation
		}
	} else if r.Has("S3BackupMode") && d.BackupAll != (r.Text("S3BackupMode") == allDocuments) {
		return awsapi.InvalidArgument("S3BackupMode cannot be changed.")
	}
	if service != definition.OpenSearchServerless {
		if err := applyDomain(d.Search, r); err != nil {
			return err
		}
	}
	if err := applyServer(d.Search, r, endpointOf(service)); err != nil {
		return err
	}
	shapes.ReadText(r, "IndexName", &d.Search.Index)
	return applyCommon(d, &d.Search.Common, r, allDocuments)
}

// applyServer changes where the index is and who writes to it. A password does not go to another
// server than the one that it was given for.
func applyServer(to *definition.Search, r shape.Struct, endpoint string) error {
	if r.Has("Username") {
		to.User, to.Password = r.Text("Username"), ""
	}
	shapes.ReadText(r, "Password", &to.Password)
	if !r.Has(endpoint) {
		if to.URL == "" {
			return awsapi.InvalidArgument(endpoint + " must be provided.")
		}
		return nil
	}
	was := to.URL
	to.URL = r.Text(endpoint)
	if to.Password != "" && !r.Has("Password") && !sameServer(was, to.URL) {
		return awsapi.InvalidArgument("Password must be provided again when " + endpoint + " names another server.")
	}
	return nil
}

// sameServer tells whether a secret that goes to one URL may go to another.
func sameServer(a, b string) bool {
	from, err := url.Parse(a)
	if err != nil {
		return false
	}
	to, err := url.Parse(b)
	return err == nil && from.Scheme == to.Scheme && from.Host == to.Host
}

// applyDomain changes what collections do not have.
func applyDomain(to *definition.Search, r shape.Struct) error {
	if r.Has("DomainARN") {
		return awsapi.InvalidArgument("DomainARN is not available on this server, which cannot look up domains. Provide the domain's URL as ClusterEndpoint instead.")
	}
	shapes.ReadText(r, "TypeName", &to.Type)
	if r.Has("IndexRotationPeriod") {
		to.Rotation = r.Text("IndexRotationPeriod")
		if to.Rotation == noRotation {
			to.Rotation = ""
		}
	}
	if r.Has("DocumentIdOptions") {
		to.NoIDs = r.Inner("DocumentIdOptions").Text("DefaultDocumentIdFormat") == noIDs
		to.IDsGiven = true
	}
	return nil
}

func describeSearch(o shape.Out, d *definition.Definition) {
	to := d.Search
	o.Text(endpointOf(to.Service), to.URL)
	o.Text("IndexName", to.Index)
	if to.Service != definition.OpenSearchServerless {
		shapes.WriteText(o, "TypeName", to.Type)
		rotation, ids := cmp.Or(to.Rotation, noRotation), recordIDs
		if to.NoIDs {
			ids = noIDs
		}
		o.Text("IndexRotationPeriod", rotation)
		if to.IDsGiven || to.NoIDs { // AWS omits the default unless it was asked for
			o.Struct("DocumentIdOptions", func(o shape.Out) { o.Text("DefaultDocumentIdFormat", ids) })
		}
	}
	describeCommon(o, d, &to.Common, failedDocuments, allDocuments)
}
