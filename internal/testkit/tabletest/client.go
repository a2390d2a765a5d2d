package tabletest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"syscall"
)

type object = map[string]any

// item has the attributes of a register. An absent number is 0.
type item struct {
	ID   struct{ S string }
	V, N struct {
		N int `json:",string"`
	}
}

func (it item) register() register { return register{v: it.V.N, n: it.N.N} }

func number(n int) object { return object{"N": strconv.Itoa(n)} }

type response struct {
	Type             string `json:"__type"`
	Item, Attributes *item
	body             string
}

func (r response) is(code string) bool { return strings.HasSuffix(r.Type, "#"+code) }

// httpClient opens a connection for each request, so a refused connection proves that nothing was sent.
var httpClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

// endpoint is the URL of a node that does not verify signatures.
type endpoint string

// request makes one attempt at an operation on the table.
func (e endpoint) request(ctx context.Context, operation string, input object) (r response, err error) {
	input["TableName"] = "registers"
	body, err := json.Marshal(input)
	if err != nil {
		return r, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, string(e), bytes.NewReader(body))
	if err != nil {
		return r, err
	}
	req.Header.Set("Content-Type", "application/x-amz-json-1.0")
	req.Header.Set("X-Amz-Target", "DynamoDB_20120810."+operation)
	req.Header.Set("X-Amz-Date", "20260101T000000Z")
	req.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0")
	resp, err := httpClient.Do(req)
	if err != nil {
		return r, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(resp.Body)
	r.body = string(body)
	if err = errors.Join(err, json.Unmarshal(body, &r)); err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: status %d: %.500s", operation, resp.StatusCode, body)
	}
	return r, err
}

// call reads or writes a register. A failed condition is a result, not an error.
func (e endpoint) call(ctx context.Context, c call) (result, error) {
	operation, input := "GetItem", object{"Key": object{"id": object{"S": c.id}}}
	if c.set != 0 {
		operation, input["ReturnValues"], input["ReturnValuesOnConditionCheckFailure"] = "UpdateItem", "ALL_NEW", "ALL_OLD"
		input["AttributeUpdates"] = object{"v": object{"Value": number(c.set)}, "n": object{"Action": "ADD", "Value": number(1)}}
		if c.conditional && c.expect == 0 {
			input["Expected"] = object{"v": object{"Exists": false}}
		} else if c.conditional {
			input["Expected"] = object{"v": object{"Value": number(c.expect)}}
		}
	}
	r, err := e.request(ctx, operation, input)
	out := result{rejected: r.is("ConditionalCheckFailedException")}
	if err != nil && !out.rejected {
		return result{unknown: c.set != 0 && !r.is("ServiceUnavailable") && !errors.Is(err, syscall.ECONNREFUSED)}, err
	}
	if r.Attributes != nil {
		out.register = r.Attributes.register()
	} else if r.Item != nil {
		out.register = r.Item.register()
	}
	return out, nil
}
