package gateway

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/trinoclient"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/catalogsvc"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/service/querysvc/internal/metastore"
)

var orders = ddl.Name{Database: "shop", Table: "orders"}

const getOrders = `{"DatabaseName":"shop","Name":"orders"}`

// fixture plays Trino's part, for a caller who may use everything that is not named private.
type fixture struct {
	*testbroker.Node
	t            *testing.T
	gateway      *Gateway
	store        *metastore.Store
	bucket       string
	name, secret string
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Node: testbroker.Start(t), t: t, bucket: filepath.Join(t.TempDir(), "lake")}
	for _, folder := range []string{"orders", "private"} {
		f.Must(os.MkdirAll(filepath.Join(f.bucket, folder), 0o700))
		f.Must(os.WriteFile(filepath.Join(f.bucket, folder, "a"), []byte("{}{}"), 0o600))
	}
	buckets, err := lake.InDirectory(filepath.Dir(f.bucket))
	f.Must(err)
	trino := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"id":"q"}`) }))
	t.Cleanup(trino.Close)
	client, err := trinoclient.New(trinoclient.Config{URL: trino.URL})
	f.Must(err)
	t.Cleanup(client.Close)
	authorize := func(_, arn string) error {
		if strings.Contains(arn, "private") {
			return denied("not authorized")
		}
		return nil
	}
	tables := catalogsvc.New(&service.Env{Broker: f.Broker, KV: f.KV, Now: time.Now}).Catalog
	f.store = &metastore.Store{Catalog: tables, Lake: buckets.For("", authorize), Realm: testbroker.Home, Authorize: authorize, Probe: authorize}
	t.Cleanup(f.store.Lake.Close)
	f.Must(tables.CreateDatabase(t.Context(), testbroker.Home, catalog.DatabaseInput{Name: "shop"}))
	f.Must(f.store.Create(t.Context(), orders, new(located("orders"))))
	f.gateway = New(Config{Client: client, Catalog: tables})
	return f
}

func located(folder string) catalog.TableInput {
	return catalog.TableInput{Name: "orders", StorageDescriptor: &catalog.StorageDescriptor{Location: "s3://lake/" + folder}}
}

func (f *fixture) open(table ddl.Name, change bool) *Session {
	s, ctx := f.gateway.Open(f.t.Context(), f.store, 0)
	_, err := s.Expose(ctx, table, Hive, change)
	f.Must(err)
	f.name, f.secret = s.lent[Hive].name, s.lent[Hive].secret
	return s
}

// expect sends a Glue operation or "METHOD PATH [RANGE]", and returns the last group of the pattern in the status and body.
func (f *fixture) expect(call, body, pattern string) string {
	f.t.Helper()
	words, api := strings.Fields(call), "s3"
	if len(words) == 1 {
		words, api = []string{"POST", "/"}, "glue"
	}
	r, hash := httptest.NewRequest(words[0], "http://node"+Path+f.name+words[1], strings.NewReader(body)), fmt.Sprintf("%x", sha256.Sum256([]byte(body)))
	if r.Header.Set("X-Amz-Content-Sha256", hash); api == "glue" {
		r.Header.Set("X-Amz-Target", "AWSGlue."+call)
	} else if len(words) == 3 {
		r.Header.Set("Range", "bytes="+words[2])
	}
	f.Must(v4.NewSigner().SignHTTP(f.t.Context(), aws.Credentials{AccessKeyID: "trino", SecretAccessKey: f.secret}, r, hash, api, "us-east-1", time.Now()))
	w := httptest.NewRecorder()
	f.gateway.ServeHTTP(w, r)
	match := regexp.MustCompile(pattern).FindStringSubmatch(fmt.Sprint(w.Code, " ", w.Body))
	if match == nil {
		f.t.Fatalf("%s: got %d %.500s, want %s", call, w.Code, w.Body, pattern)
	}
	return match[len(match)-1]
}

func TestQueryOnlyReads(t *testing.T) {
	f := newFixture(t)
	s := f.open(orders, false)
	f.expect("GetTable", getOrders, "^200.*TextInputFormat")
	f.expect("GET /lake?list-type=2&prefix=orders/", "", "<Size>5</Size>")
	f.expect("GET /lake/orders/a 1-3", "", "^206 }\n{$")
	f.expect("GET /lake/orders/a -2", "", "^206 {}$")
	f.expect("GET /lake/orders/a 5-", "", "^416")
	for _, call := range []string{"PUT /lake/orders/b", "DELETE /lake/orders/a", "DeleteTable", "GetTables", "DeleteDatabase"} {
		f.expect(call, getOrders, "does not allow")
	}
	f.secret += "x"
	f.expect("GET /lake/orders/a", "", "signature is invalid")
	f.expect("GetTable", getOrders, "signature is invalid")
	if usage := s.Close(nil); usage.ScannedBytes != 4 || usage.ScannedFiles != 1 {
		t.Errorf("got %+v", usage)
	}
	f.secret = s.lent[Hive].secret
	f.expect("GET /lake/orders/a", "", "^403.*no statement")

	defer f.open(ddl.Name{Database: "shop", Table: "private"}, false).Close(nil)
	if f.name != s.lent[Hive].name {
		t.Error("the catalog was not reused")
	}
	f.expect("GetTable", getOrders, "EntityNotFound")
	f.expect("GetTable", `{"DatabaseName":"shop","Name":"private"}`, "not authorized")
}

func TestTableChangesAfterAnalysis(t *testing.T) {
	f := newFixture(t)
	defer f.open(orders, false).Close(nil)
	f.Must(f.store.Catalog.UpdateTable(t.Context(), testbroker.Home, "shop", located("private"), catalog.Update{}))
	f.expect("GetTable", getOrders, "s3://lake/private")
	f.expect("GET /lake?list-type=2&prefix=private/", "", "^403")
	f.expect("GET /lake/private/a", "", "^403")
	view := catalog.TableInput{Name: "orders", TableType: ddl.View, ViewOriginalText: "SELECT 1"}
	f.Must(f.store.Catalog.UpdateTable(t.Context(), testbroker.Home, "shop", view, catalog.Update{}))
	f.expect("GetTable", getOrders, "^400.*definition of a view")
}

func TestListingHasPages(t *testing.T) {
	f := newFixture(t)
	defer f.open(orders, false).Close(nil)
	for i := range pageObjects {
		f.Must(os.WriteFile(fmt.Sprintf("%s/orders/%d", f.bucket, i), nil, 0o600))
	}
	const list = "GET /lake?list-type=2&prefix=orders/&continuation-token="
	token := f.expect(list, "", `Token>(\w+)<`)
	f.expect(list+token, "", "false</IsTruncated><Contents><Key>orders%2Fa<")
	f.expect(list+token, "", "was interrupted")
}

func TestFailedStatementLeavesNothing(t *testing.T) {
	f := newFixture(t)
	s := f.open(orders, true)
	f.expect("PUT /lake/private/b", "x", "^403")
	f.expect("PUT /lake/orders/a", "x", "^412")
	upload := func(key string) string {
		path := "/lake/orders/" + key + "?uploadId=" + f.expect("POST /lake/orders/"+key+"?uploads", "", `<UploadId>(\w+)`)
		f.expect("PUT "+path+"&partNumber=1", "x", "^200")
		return path
	}
	whole, repeated := upload("whole"), upload("repeated")
	upload("unfinished")
	f.expect("PUT "+whole+"&partNumber=2", "y", "^200")
	f.expect("POST "+whole, "", "^200")
	f.expect("GET /lake/orders/whole", "", "^200 xy$")
	f.expect("PUT "+repeated+"&partNumber=1", "x", "was interrupted")
	f.expect("POST "+repeated, "", "^[45]")
	s.Close(io.ErrUnexpectedEOF)
	if left, _ := filepath.Glob(f.bucket + "/orders/*"); len(left) != 1 || filepath.Base(left[0]) != "a" {
		t.Errorf("the folder has %v", left)
	}
	defer f.open(orders, true).Close(nil)
	f.name, f.secret = s.lent[Hive].name, s.lent[Hive].secret
	f.expect("PUT /lake/orders/late", "x", "^403.*no statement")
}

func TestCleanupReportsWhatRemains(t *testing.T) {
	f := newFixture(t)
	s := f.open(orders, true)
	f.expect("PUT /lake/orders/b", "x", "^200")
	f.store.Lake = new(lake.Lake).For("", func(_, _ string) error { return denied("the key was disabled") })
	if usage := s.Close(io.ErrUnexpectedEOF); !usage.LeftBehind || len(usage.Written) != 1 {
		t.Errorf("got %+v", usage)
	}
}
