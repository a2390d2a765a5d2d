package messaging

import (
	"context"
	"crypto/sha256"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/stream"
)

const maxResponseBytes = 1 << 20

var apiVersions = map[string]string{SQS: "2012-11-05", SNS: "2010-03-31"}

// Call is a request in the Query protocol, which both services and their substitutes accept.
type Call struct {
	// ARN selects the endpoint and is the resource that policies see, so Params must name no other. For a
	// queue or topic that does not exist yet, build it with the caller's account and region.
	ARN    string
	Action string // such as "CreateQueue"
	Params url.Values
}

// Do authorizes a call, makes it once, and decodes the XML response into output unless that is nil.
//
// The endpoint's errors have stream.CodeNotFound, CodeInUse, CodeAccessDenied or CodeInvalidArgument.
// After CodeUnavailable the call may have taken effect, and another attempt may succeed.
func (c *Client) Do(ctx context.Context, caller *auth.Caller, call Call, output any) error {
	r, err := c.locate(call.ARN)
	if err != nil {
		return err
	}
	if err := c.guard.Authorize(caller, r.service+":"+call.Action, call.ARN); err != nil {
		return err
	}
	form := url.Values{}
	maps.Copy(form, call.Params)
	form.Set("Action", call.Action)
	form.Set("Version", apiVersions[r.service])
	failed := fmt.Sprintf("%s of %s failed at --%s-endpoint", call.Action, call.ARN, r.service)
	status, body, err := c.post(ctx, r, form.Encode())
	if err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, failed+": the node cannot reach it, or has no AWS credentials.")
	}

	var response struct {
		XMLName xml.Name
		Error   struct{ Code, Message string }
	}
	err = xml.Unmarshal(body, &response)
	if e := response.Error; e.Code != "" {
		return stream.Errorf(codeOf(status, e.Code), "%s: %.100s: %.300s", failed, e.Code, e.Message)
	}
	if err == nil && output != nil {
		err = xml.Unmarshal(body, output)
	}
	// A web server that returns 200 for everything must not count as having stored a message.
	if err != nil || status != http.StatusOK || response.XMLName.Local != call.Action+"Response" {
		return stream.Errorf(stream.CodeUnavailable, "%s: the response, with HTTP status %d, is not from %s.", failed, status, strings.ToUpper(r.service))
	}
	return nil
}

func (c *Client) post(ctx context.Context, r resource, form string) (status int, body []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, r.baseURL(), strings.NewReader(form))
	if err != nil {
		return 0, nil, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")
	if err := c.sign(request, r, form); err != nil {
		return 0, nil, err
	}
	response, err := c.http.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	return response.StatusCode, body, err
}

// sign also signs for servers that check no key, because some take the service and region from the signature.
func (c *Client) sign(request *http.Request, r resource, form string) (err error) {
	key, region := aws.Credentials{AccessKeyID: "runnel", SecretAccessKey: "placeholder"}, r.signingRegion()
	switch {
	case region == "":
		region = r.region
	case c.cfg.Credentials == nil:
		return errors.New("no AWS credentials are configured")
	default:
		if key, err = c.cfg.Credentials.Retrieve(request.Context()); err != nil {
			return err
		}
	}
	digest := fmt.Sprintf("%x", sha256.Sum256([]byte(form)))
	return v4.NewSigner().SignHTTP(request.Context(), key, request, digest, r.service, region, time.Now())
}

func codeOf(status int, code string) stream.Code {
	switch code = strings.TrimPrefix(code, "AWS.SimpleQueueService."); {
	case code == "NonExistentQueue", code == "QueueDoesNotExist", code == "NotFound", code == "ResourceNotFound":
		return stream.CodeNotFound
	case code == "QueueAlreadyExists", code == "QueueNameExists":
		return stream.CodeInUse
	case status >= http.StatusInternalServerError, strings.Contains(code, "Throttl"), code == "QueueDeletedRecently":
		return stream.CodeUnavailable
	case status == http.StatusForbidden, status == http.StatusUnauthorized:
		return stream.CodeAccessDenied
	}
	return stream.CodeInvalidArgument
}
