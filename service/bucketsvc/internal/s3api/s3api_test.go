package s3api

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

func TestDocument(t *testing.T) {
	const path = "../../../../docs/reference/api/buckets.md"
	doc := []byte(`# S3 API reference

This page is generated from the operation table in the code, and a test keeps it current. [Buckets](../../services/buckets/overview.md) is the manual.

Every operation accepts the headers of signatures and checksums, and the expected bucket owner. Any other operation, query
parameter or x-amz- header that is not listed here gets 501 NotImplemented. The three operations under /v20180820 belong
to S3 Control. The manual says [what each setting does](../../services/buckets/overview.md#settings).

| Operation | Route | Policy action | Audited | Query parameters | x-amz- headers |
|---|---|---|---|---|---|
`)
	code := func(list string) string {
		return strings.TrimSuffix("`"+strings.Join(strings.Fields(list), "`, `")+"`", "``")
	}
	for _, op := range operations() {
		doc = fmt.Appendf(doc, "| %s | `%s` | `s3:%s` | %s | %s | %s |\n", op.name, op.route, cmp.Or(op.action, op.name),
			map[bool]string{false: "yes", true: "no"}[op.is(unaudited)], code(op.parameters), code(op.headers))
	}
	doc = append(doc, "\n## Errors of buckets and objects\n\n| Status | Code | Meaning |\n|---|---|---|\n"...)
	for _, e := range errorCodes {
		doc = fmt.Appendf(doc, "| %d | `%s` | %s |\n", e.status, e.code, awsapi.ErrorOf(translate(e.err)).Message)
	}
	testenv.Golden(t, path, string(doc))
}

func TestSlowWorkKeepsTheConnectionAlive(t *testing.T) {
	for want, outcome := range map[string]error{"  <Done ": nil, "  <Error><Code>PreconditionFailed<": store.ErrPrecondition} {
		synctest.Test(t, func(t *testing.T) {
			w := httptest.NewRecorder()
			c := &call{ctx: t.Context(), w: w, Request: &awsapi.Request{HTTP: &http.Request{}}}
			err := c.replyAfter(func() (element, error) {
				time.Sleep(3*keepAlive + time.Second)
				return group("Done"), outcome
			})
			if err != nil || !w.Flushed || !strings.HasPrefix(w.Body.String(), declaration+want) {
				t.Errorf("%q, %v", w.Body, err)
			}
		})
	}
}

func TestParseRange(t *testing.T) {
	for spec, want := range map[string]string{
		"0-0": "{0 1} true", "3-": "{3 7} true", "-99": "{0 10} true", "9-99999999999999999999": "{9 1} true", "-0": "{0 0} true",
		"10-": "{0 0} true", "5-4": "{0 0} false", "0-1,3-4": "{0 0} false", "-": "{0 0} false", "1--2": "{0 0} false",
	} {
		if got := fmt.Sprint(parseRange("bytes="+spec, 10)); got != want {
			t.Errorf("%s: %s, want %s", spec, got, want)
		}
	}
}

func TestHostileDocuments(t *testing.T) {
	for _, doc := range []string{
		"<Delete>" + strings.Repeat("<a>", maxMarkup) + strings.Repeat("</a>", maxMarkup) + "</Delete>",
		"<Delete" + strings.Repeat(` a=""`, maxMarkup) + "/>",
		`<!DOCTYPE d [<!ENTITY e "x">]><Delete>&e;</Delete>`, "<Delete><Object>", "<Other/>", "",
	} {
		if err := decodeXML([]byte(doc), new(deleteRequest)); awsapi.ErrorOf(err).Code != "MalformedXML" {
			t.Errorf("%.40q: %v", doc, err)
		}
	}
}

// FuzzParsers gives one text to every parser of requests. An error must be one for the client.
func FuzzParsers(f *testing.F) {
	for _, seed := range []string{
		"bytes=1-5", "/b/k%20?versionId=null", "a=b&x-amz-meta-c=%0a", encodeToken("k", 7), "x-amz-checksum-crc32", "\"<&\x00\r+ ",
		"<Delete><Object><Key>k</Key><Size/></Object></Delete>", "<C><Part><PartNumber>1</PartNumber><ChecksumSHA1>x</ChecksumSHA1></Part></C>",
		"<Tagging><TagSet><Tag><Key>k</Key></Tag></TagSet></Tagging>", "<CreateBucketConfiguration><Tags/></CreateBucketConfiguration>",
		"<LifecycleConfiguration><Rule><Status>Enabled</Status> <Filter><Prefix>&lt;\"</Prefix></Filter></Rule></LifecycleConfiguration>",
		`{"Statement":{"Effect":"Deny","Principal":{"AWS":["*"]},"Action":"s3:*","Resource":"arn:aws:s3:::b/*"}}`,
	} {
		f.Add(seed, uint16(3))
	}
	known := (&operation{headers: "meta-* acl"}).options()
	f.Fuzz(func(t *testing.T, s string, size uint16) {
		check := func(results ...any) {
			if err, _ := results[len(results)-1].(error); err != nil && awsapi.ErrorOf(err).Code == awsapi.CodeInternalFailure {
				t.Error(err)
			}
		}
		completion, tagging := new(completeRequest), new(taggingRequest)
		for _, into := range []any{completion, tagging, new(deleteRequest), new(createRequest)} {
			check(decodeXML([]byte(s), into))
		}
		check(completion.parts())
		document, err := lifecycleSchema().parse([]byte(s))
		check(err)
		if again, _ := lifecycleSchema().parse([]byte(document)); err == nil && again != document {
			t.Errorf("the stored document %s is read back as %s", document, again)
		}
		check(addTags(map[string]string{}, tagging.Tags, maxObjectTags))
		check(parseCopySource(s))
		check(parseTagHeader(s))
		check(decodeToken(s))
		_, header, err := known.read(&http.Request{URL: &url.URL{RawQuery: s}, Header: http.Header{}})
		check(err)
		check(storedHeaders(header))
		check(sentAlgorithm(http.Header{"X-Amz-Trailer": {s}}))
		if r, _ := parseRange(s, int64(size)); r.Offset < 0 || r.Length < 0 || r.Offset+r.Length > int64(size) {
			t.Errorf("the range %v is outside %d bytes", r, size)
		}
		if back, err := url.PathUnescape((&listing{encoding: "url"}).encode(s)); back != s {
			t.Errorf("URL encoding gives back %q, %v", back, err)
		}
		var out bytes.Buffer
		w, e, back := bufio.NewWriter(&out), text("Key", s), ""
		e.write(w)
		if err := cmp.Or(w.Flush(), xml.Unmarshal(out.Bytes(), &back)); err != nil || back != s && !strings.Contains(back, "\ufffd") {
			t.Errorf("XML gives back %q, %v", back, err)
		}
	})
}
