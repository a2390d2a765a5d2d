package deliverycmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/feed"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/textfile"
)

// bucketAndPrefix parses --to: BUCKET/PREFIX, with or without s3:// or the start of an ARN.
func bucketAndPrefix(p *string) func(string) error {
	return func(text string) error {
		*p = strings.TrimPrefix(strings.TrimPrefix(text, "s3://"), "arn:aws:s3:::")
		switch bucket, _, _ := strings.Cut(*p, "/"); {
		case text != "" && *p == text && slices.Contains([]string{"", ".", "..", "~", "file:"}, bucket):
			return fmt.Errorf("%q is a path, not BUCKET/PREFIX; to deliver to files, start the node with --delivery-to DIR, and --to lake/clicks/ writes to DIR/lake/clicks/", text)
		case text != "" && (bucket == "" || strings.Contains(bucket, ":")):
			return fmt.Errorf("%q is not BUCKET/PREFIX or s3://BUCKET/PREFIX; the node's --delivery-to selects the store that holds the bucket", text)
		}
		return nil
	}
}

// formats are the values of --compression.
var formats = remote.Views(pack.Formats(), func(f pack.Format) string { return string(f) })

// compression parses --compression.
func compression(p *string) func(string) error {
	return func(text string) error {
		if strings.EqualFold(text, "none") {
			text = string(pack.None)
		}
		return config.OneOf(p, formats...)(text)
	}
}

// firehoseRequest is the file of --destination: a destination, or a whole CreateDeliveryStream or
// UpdateDestination request. The members around the destination are taken out here, because the
// gRPC API has fields of its own for them. The node checks the rest.
type firehoseRequest struct {
	file    string
	members map[string]json.RawMessage
	err     error // of the first member that could not be decoded
}

// readRequest reads the file for the delivery stream that the command line names. As in the AWS
// CLI, the command line overrides the file.
func readRequest(r *remote.Remote, file, name string) (*firehoseRequest, error) {
	text, err := feed.ReadText(r.In, file)
	if err != nil {
		return nil, err
	}
	req := &firehoseRequest{file: feed.Name(file)}
	if err := textfile.CheckJSON([]byte(text)); err != nil {
		return nil, cli.Usage("%s: %w", req.file, err)
	}
	if json.Unmarshal([]byte(text), &req.members) != nil {
		return nil, cli.Usage(`%s: the JSON must be an object, like {"ExtendedS3DestinationConfiguration": {...}}`, req.file)
	}
	var named string
	if req.take("DeliveryStreamName", &named) && named != remote.PlainName(name) {
		fmt.Fprintf(r.Err, "%s has the DeliveryStreamName %q; using %s from the command line\n", req.file, named, name)
	}
	return req, nil
}

// take decodes and removes a member, and reports whether the request had it.
func (req *firehoseRequest) take(member string, v any) bool {
	raw, ok := req.members[member]
	delete(req.members, member)
	if !ok || string(raw) == "null" {
		return false
	}
	d := json.NewDecoder(strings.NewReader(string(raw)))
	d.DisallowUnknownFields()
	err := d.Decode(v)
	if wrong := new(json.UnmarshalTypeError); errors.As(err, &wrong) {
		err = fmt.Errorf("%s must not be a JSON %s", cmp.Or(wrong.Field, "the value"), wrong.Value)
	}
	if err != nil {
		req.reject("%s: %w", member, err)
	}
	return err == nil
}

func (req *firehoseRequest) reject(format string, args ...any) {
	req.err = cmp.Or(req.err, cli.Usage("%s: %w", req.file, fmt.Errorf(format, args...)))
}

// destination returns the members that were not taken, or the first error.
func (req *firehoseRequest) destination() (string, error) {
	rest, err := json.Marshal(req.members)
	return string(rest), cmp.Or(req.err, err)
}

// create converts a CreateDeliveryStream request. sourceARN is empty for records that are put.
func (req *firehoseRequest) create() (spec client.DeliverySpec, sourceARN string, err error) {
	var kind string
	var source struct{ KinesisStreamARN, RoleARN string }
	req.take("DeliveryStreamType", &kind)
	req.take("DirectPutSourceConfiguration", new(struct{ ThroughputHintInMBs int })) // throughput follows the load
	switch hasSource := req.take("KinesisStreamSourceConfiguration", &source); {
	case kind != "" && kind != "DirectPut" && kind != "KinesisStreamAsSource":
		req.reject("DeliveryStreamType %q is not supported; use DirectPut or KinesisStreamAsSource", kind)
	case hasSource != (kind == "KinesisStreamAsSource") || hasSource && source.KinesisStreamARN == "":
		req.reject("DeliveryStreamType KinesisStreamAsSource and KinesisStreamSourceConfiguration with a KinesisStreamARN must be given together")
	}
	var encryption struct{ KeyType, KeyARN string }
	switch encrypted := req.take("DeliveryStreamEncryptionConfigurationInput", &encryption); {
	case encryption.KeyType == "AWS_OWNED_CMK" && encryption.KeyARN == "":
		spec.Key = "alias/aws/kinesis"
	case encryption.KeyType == "CUSTOMER_MANAGED_CMK" && encryption.KeyARN != "":
		spec.Key = encryption.KeyARN
	case encrypted:
		req.reject("DeliveryStreamEncryptionConfigurationInput needs the KeyType AWS_OWNED_CMK, or CUSTOMER_MANAGED_CMK with a KeyARN")
	}
	var tags []struct{ Key, Value string }
	req.take("Tags", &tags)
	spec.Tags = map[string]string{}
	for _, tag := range tags {
		spec.Tags[tag.Key] = tag.Value
	}
	spec.Destination, err = req.destination()
	return spec, source.KinesisStreamARN, err
}

// update converts an UpdateDestination request. version is current unless the request names one.
func (req *firehoseRequest) update(current int) (destination string, version int, err error) {
	version = current
	var text string
	if req.take("CurrentDeliveryStreamVersionId", &text) {
		if version, err = strconv.Atoi(text); err != nil || version < 1 {
			req.reject("CurrentDeliveryStreamVersionId %q is not a version number", text)
		}
	}
	req.take("DestinationId", new(string)) // a delivery stream has only one
	destination, err = req.destination()
	return destination, version, err
}
