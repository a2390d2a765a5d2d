// Package glue holds the operations of the AWS Glue Data Catalog that are about databases,
// tables and partitions, and those of its registry of schemas: the description of what goes in, and how it is done with a catalog.
// Names, limits and codes are those of the real service, API version 2017-03-31.
//
// The values of package catalog are named as in Glue, so that one pair of functions turns
// requests into them and them into answers; see values.go.
package glue

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/crawler"
	"github.com/runnel-io/runnel/stream"
)

// Codes of errors.
const (
	codeAlreadyExists          = "AlreadyExistsException"
	codeConcurrentModification = "ConcurrentModificationException"
	codeEntityNotFound         = "EntityNotFoundException"
	codeInternal               = "InternalServiceException"
	codeInvalidInput           = "InvalidInputException"
	codeNumberLimitExceeded    = "ResourceNumberLimitExceededException"
)

var codes = map[stream.Code]string{
	stream.CodeNotFound:        codeEntityNotFound,
	stream.CodeInUse:           codeAlreadyExists,
	stream.CodeValidation:      codeInvalidInput,
	stream.CodeInvalidArgument: codeInvalidInput,
	stream.CodeFenced:          codeConcurrentModification,
	stream.CodeLimitExceeded:   codeNumberLimitExceeded,
}

// Service is the Data Catalog on a catalog of ours.
func Service(c *catalog.Catalog) awsapi.Service { return ServiceWithCrawlers(c, nil) }

// ServiceWithCrawlers is Service with the operations on a node's crawlers.
func ServiceWithCrawlers(c *catalog.Catalog, crawlers *crawler.Store) awsapi.Service {
	return ServiceWithIceberg(c, crawlers, nil, nil)
}

// CreateIceberg writes the first metadata file of a table with the caller's rights, records it in t, and calls publish.
type CreateIceberg func(ctx context.Context, caller *auth.Caller, t *catalog.TableInput, publish func() error) error

// ServiceWithIceberg is ServiceWithCrawlers with CreateTable's OpenTableFormatInput. Its tag operations
// also cover others, which may be nil.
func ServiceWithIceberg(c *catalog.Catalog, crawlers *crawler.Store, create CreateIceberg, others *Taggables) awsapi.Service {
	s := service{c, crawlers, create, others}
	all := awsapi.Service{
		Operations: []awsapi.Operation{
			s.createDatabase(), s.updateDatabase(), s.getDatabase(), s.getDatabases(), s.deleteDatabase(),
			s.createTable(), s.updateTable(), s.getTable(), s.getTables(), s.getTableVersions(), s.deleteTable(),
			s.batchDeleteTable(), s.getTableVersion(), s.deleteTableVersion(), s.batchDeleteTableVersion(), s.searchTables(),
			s.createPartition(), s.batchCreatePartition(), s.getPartitions(), s.deletePartition(), s.batchDeletePartition(), s.getPartitionIndexes(),
			s.getPartition(), s.batchGetPartition(), s.updatePartition(), s.batchUpdatePartition(),
		},
	}
	all.Operations = slices.Concat(all.Operations, statistics{s, "Table"}.operations(), statistics{s, "Partition"}.operations())
	for i := range all.Operations {
		ofCatalog(&all.Operations[i])
	}
	all.Operations = append(all.Operations,
		s.createRegistry(), s.updateRegistry(), s.getRegistry(), s.listRegistries(), s.deleteRegistry(),
		s.createSchema(), s.updateSchema(), s.getSchema(), s.listSchemas(), s.deleteSchema(),
		s.registerVersion(), s.getVersion(), s.getByDefinition(), s.listVersions(), s.checkSchema(),
		s.getTags(), s.tagResource(), s.untagResource(),
	)
	if crawlers != nil {
		all.Operations = append(all.Operations, s.crawlerOperations()...)
	}
	return ServiceOf(all.Operations)
}

// ServiceOf returns a part of the Glue API, whose operations report errors with Glue's codes.
func ServiceOf(operations []awsapi.Operation) awsapi.Service {
	operations = slices.Clone(operations)
	for i := range operations {
		finish(&operations[i])
	}
	return awsapi.Service{Target: "AWSGlue", Namespace: "com.amazonaws.glue.webapi", Operations: operations}
}

type service struct {
	catalog       *catalog.Catalog
	crawlers      *crawler.Store // may be nil
	createIceberg CreateIceberg  // may be nil
	others        *Taggables     // may be nil
}

// ofCatalog gives an operation what those of the Data Catalog have: a catalogue that is the
// caller's own.
func ofCatalog(op *awsapi.Operation) {
	op.Input.Members = append([]shape.Member{shapes.Optional("CatalogId", catalogID, "the caller's account, or empty")}, op.Input.Members...)
	handle := op.Handle
	op.Handle = func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
		if id := r.Text("CatalogId"); id != "" && id != r.Caller.Account {
			return nil, &awsapi.Error{Code: codeEntityNotFound, Message: "Catalog " + id + " not found. CatalogId must be the caller's account ID, or empty."}
		}
		return handle(ctx, r)
	}
}

// finish gives an operation errors by the names of this service.
func finish(op *awsapi.Operation) {
	op.Errors = append(op.Errors, codeInvalidInput, awsapi.CodeValidation, codeInternal)
	handle := op.Handle
	op.Handle = func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
		if err := refused(r.Struct); err != nil {
			return nil, err
		}
		reply, err := handle(ctx, r)
		return reply, errorOf(err)
	}
}

func errorOf(err error) error {
	if err == nil {
		return nil
	}
	if state, ok := errors.AsType[*crawler.StateError](err); ok {
		return &awsapi.Error{Code: state.Code, Message: state.Message}
	}
	own := awsapi.ErrorOf(err)
	if code, ok := codes[stream.CodeOf(err)]; ok {
		return &awsapi.Error{Code: code, Message: own.Message}
	}
	if own.Status == http.StatusServiceUnavailable {
		return &awsapi.Error{Code: codeInternal, Message: own.Message, Status: http.StatusServiceUnavailable}
	}
	return err
}

// databaseARN is the resource of a request that names a database.
func databaseARN(member string) func(*awsapi.Request) (string, error) {
	return func(r *awsapi.Request) (string, error) {
		return catalog.ARN(r.Caller.Realm, r.Text(member), ""), nil
	}
}
