package sqlsvc_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/apitest"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/analytics"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
)

// These tests cover what needs simulated time or generated requests. test/clients has the rest.

// server has no runner, so a transition lasts until the test completes it.
type server struct {
	*testbroker.Node
	t       *testing.T
	apps    *app.Store
	v1, v2  awsapi.Service
	handler http.Handler
}

func simulate(t *testing.T, f func(*server)) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		m := &control.Manager{
			Env: source.Env{Broker: n.Broker, Home: testbroker.Home, Now: time.Now}, Apps: app.NewStore(&service.Env{Broker: n.Broker, KV: n.KV}), ClusterID: func() string { return "c" },
		}
		s := &server{Node: n, t: t, apps: m.Apps, v1: analytics.V1(m), v2: analytics.V2(m)}
		s.handler = awsapi.New(awsapi.Config{Services: []awsapi.Service{s.v1, s.v2}})
		f(s)
	})
}

func (s *server) call(version awsapi.Service, operation, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/x-amz-json-1.1")
	r.Header.Set("X-Amz-Target", version.Target+"."+operation)
	r.Header.Set("X-Amz-Date", "20000101T000000Z")
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential="+testbroker.Home.Account+"/20000101/"+testbroker.Home.Region+
		"/kinesisanalytics/aws4_request, SignedHeaders=host, Signature=0")
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	return w
}

func (s *server) expect(version awsapi.Service, operation, body, want string) {
	s.t.Helper()
	if got := s.call(version, operation, body).Body.String(); !strings.Contains(got, want) {
		s.t.Errorf("%s returned %s, want %s", operation, got, want)
	}
}

var orders = fmt.Sprintf(`{"ResourceARN":%q,"RoleARN":"arn:role"}`, testbroker.Home.ARN("orders"))

func TestCallsDuringATransition(t *testing.T) {
	simulate(t, func(s *server) {
		const named, current = `{"ApplicationName":"a"}`, `{"ApplicationName":"a","CurrentApplicationVersionId":1}`
		s.expect(s.v1, "CreateApplication", `{"ApplicationName":"a","Inputs":[{"NamePrefix":"IN","KinesisStreamsInput":`+orders+
			`,"InputSchema":{"RecordFormat":{"RecordFormatType":"CSV"},"RecordColumns":[{"Name":"n","SqlType":"INT"}]}}]}`, "READY")
		s.expect(s.v2, "StartApplication", named, "{}")
		s.expect(s.v2, "UpdateApplication", current, `ResourceInUseException","Message":"Application a cannot be updated while it is STARTING."`)

		all, err := s.apps.All(s.t.Context())
		s.Must(err)
		otherNode := app.NewStore(&service.Env{Broker: s.Broker, KV: s.KV})
		time.AfterFunc(time.Second, func() { s.Must(otherNode.Started(s.t.Context(), all[0])) })
		s.expect(s.v2, "UpdateApplication", current, `"ApplicationStatus":"UPDATING"`)

		s.expect(s.v1, "StopApplication", named, "{}")
		s.expect(s.v1, "StopApplication", named, `ResourceInUseException","message":"Application a cannot be stopped while it is STOPPING."`)
		s.expect(s.v1, "DeleteApplication", fmt.Sprintf(`{"ApplicationName":"a","CreateTimestamp":%d}`, all[0].CreatedMs/1000), "{}")
		s.expect(s.v1, "DescribeApplication", named, "DELETING")
	})
}

func TestDiscoveryPrefersRecentRecords(t *testing.T) {
	simulate(t, func(s *server) {
		s.Create("orders", 2)
		s.expect(s.v1, "DiscoverInputSchema", orders, "UnableToDetectSchemaException")
		time.AfterFunc(time.Second, func() { s.Put("orders", `{"old":1}`) })
		s.expect(s.v1, "DiscoverInputSchema", orders, `[["1"]]`)
		time.Sleep(6 * time.Minute)
		s.expect(s.v1, "DiscoverInputSchema", orders, `[["1"]]`)
		s.Put("orders", `{"new":2}`)
		s.expect(s.v1, "DiscoverInputSchema", orders, `[["2"]]`)
		oldest := `{"InputStartingPositionConfiguration":{"InputStartingPosition":"TRIM_HORIZON"},` + orders[1:]
		s.expect(s.v1, "DiscoverInputSchema", oldest, `[["1",null],[null,"2"]]`)
	})
}

// TestBoundaryRequests sends each member at its bounds and absent. A handler panics if it reads a
// member that its version does not declare.
func TestBoundaryRequests(t *testing.T) {
	simulate(t, func(s *server) {
		s.expect(s.v1, "CreateApplication", `{"ApplicationName":"a"}`, "READY")
		for _, version := range []awsapi.Service{s.v1, s.v2} {
			for _, op := range version.Operations {
				for _, c := range apitest.Limits(op) {
					w := s.call(version, op.Name, string(c.Body))
					if w.Code > http.StatusBadRequest || strings.Contains(w.Body.String(), `"ValidationException`) {
						t.Errorf("%s.%s, %s: %d %.300s", version.Target, op.Name, c.Name, w.Code, w.Body)
					}
				}
			}
		}
	})
}
