package grpcapi

import (
	"context"
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/convert"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/delivery/processing"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// coming is a delivery stream whose own stream is not there yet, or not any more.
type coming struct {
	Deliveries

	status metadata.DeliveryStatus
}

func (c coming) DescribeDelivery(context.Context, string) (broker.Delivery, error) {
	d, err := (&definition.Definition{S3: &definition.S3{Bucket: "b"}}).Encode()
	return broker.Delivery{Name: "d", Status: c.status, Definition: d, OwnSource: true}, err
}

func (coming) ConsumerGroup(context.Context, string, string) (broker.ConsumerGroupState, error) {
	return broker.ConsumerGroupState{}, stream.Errorf(stream.CodeInUse, "not ACTIVE, instead in state CREATING")
}

func (coming) Latest(context.Context, string) (broker.StreamInfo, error) {
	return broker.StreamInfo{}, stream.Errorf(stream.CodeNotFound, "there is no such stream")
}

func TestDescribeDeliveryThatComesOrGoes(t *testing.T) {
	for _, status := range []metadata.DeliveryStatus{metadata.DeliveryCreating, metadata.DeliveryDeleting} {
		s := &deliveryService{broker: coming{status: status}, cfg: DeliveriesConfig{
			Status:   func(string) (delivery.Status, bool) { return delivery.Status{}, false },
			Describe: func(*definition.Definition) string { return "{}" },
		}}
		d, err := s.DescribeDelivery(t.Context(), &runnelv1.DescribeDeliveryRequest{Name: "d"})
		if err != nil || d.GetDelivery().GetStatus() != status.String() {
			t.Errorf("%s: described as %v, %v", status, d, err)
		}
	}
}

// kept is a delivery stream that notes what becomes of its definition.
type kept struct {
	Deliveries

	definition []byte
}

func (k *kept) DescribeDelivery(context.Context, string) (broker.Delivery, error) {
	return broker.Delivery{Name: "d", Definition: k.definition, Version: 1, OwnSource: true}, nil
}

func (k *kept) UpdateDelivery(_ context.Context, _ string, _ int, definition []byte) error {
	k.definition = definition
	return nil
}

// TestUpdateKeepsWhatItHasNoWordsFor changes the buffer of buckets that have all settings there are.
func TestUpdateKeepsWhatItHasNoWordsFor(t *testing.T) {
	backup := &definition.S3{Bucket: "copies", BufferMiB: 5, BufferSec: 300, Compression: pack.Gzip}
	full := definition.S3{
		Role: "role", Bucket: "lake", Prefix: "!{partitionKeyFromQuery:k}/", ErrorPrefix: "bad/!{firehose:error-output-type}/", BufferMiB: 64, BufferSec: 300,
		Compression: pack.None, Extension: ".x", TimeZone: "Europe/Berlin", KMSKey: "key", Partitions: &definition.Partitions{RetrySec: 7},
		Conversion: &convert.Config{
			Database: "web", Table: "clicks", Input: convert.Input{Hive: true}, Output: convert.Output{Format: convert.Parquet, Compression: "GZIP", BlockBytes: 64 << 20, PageBytes: 1 << 20},
		},
		Logging: definition.Logging{Enabled: true, Group: "g", Stream: "s"}, Disabled: definition.Disabled{Partitions: &definition.Partitions{RetrySec: 1}},
	}
	v := reflect.ValueOf(full)
	for i := range v.NumField() {
		if v.Field(i).IsZero() && v.Type().Field(i).Name != "legacySnappy" { // see TestUpdateKeepsStoredSnappyFormat
			t.Errorf("give %s a value: an update must keep it", v.Type().Field(i).Name)
		}
	}
	d := &definition.Definition{
		S3: &full, Backup: backup, BackupAll: true,
		Processing: definition.Processing{Enabled: true, Processors: []processing.Config{{Type: "MetadataExtraction", Parameters: []processing.Parameter{
			{Name: "MetadataExtractionQuery", Value: "{k: .k}"}, {Name: "JsonParsingEngine", Value: "JQ-1.6"},
		}}}},
	}
	if err := d.Check("d"); err != nil {
		t.Fatal(err)
	}
	before, err := d.Encode()
	if err != nil {
		t.Fatal(err)
	}
	k := &kept{definition: before}
	s := &deliveryService{broker: k, cfg: DeliveriesConfig{Fits: func(string, *definition.Definition) error { return nil }}}
	bucket := bucketMessage(&full)
	bucket.BufferSeconds = 60
	if _, err := s.UpdateDelivery(t.Context(), &runnelv1.UpdateDeliveryRequest{Name: "d", Version: 1, Bucket: bucket}); err != nil {
		t.Fatal(err)
	}
	d.S3.BufferSec = 60
	if want, err := d.Encode(); err != nil || string(k.definition) != string(want) {
		t.Errorf("the definition is now %s\nwant %s, %v", k.definition, want, err)
	}
}

func TestUpdateKeepsStoredSnappyFormat(t *testing.T) {
	k := &kept{definition: []byte(`{"s3":{"bucket":"lake","bufferMiB":5,"bufferSec":300,"compression":"Snappy"}}`)}
	s := &deliveryService{broker: k, cfg: DeliveriesConfig{Fits: func(string, *definition.Definition) error { return nil }}}
	bucket := &runnelv1.Bucket{Name: "lake", BufferMib: 5, BufferSeconds: 60, Compression: "Snappy"}
	if _, err := s.UpdateDelivery(t.Context(), &runnelv1.UpdateDeliveryRequest{Name: "d", Version: 1, Bucket: bucket}); err != nil {
		t.Fatal(err)
	}
	d, err := definition.Decode(k.definition)
	if err != nil || d.S3.BufferSec != 60 || d.S3.Format() != pack.Snappy {
		t.Errorf("the definition is now %s, %v", k.definition, err)
	}
}
