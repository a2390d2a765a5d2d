package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const toRows = `{"ExtendedS3DestinationConfiguration": {
  "RoleARN": "arn:aws:iam::000000000000:role/any", "BucketARN": "arn:aws:s3:::%s", "BufferingHints": {"SizeInMBs": %d, "IntervalInSeconds": %d},
  "DataFormatConversionConfiguration": {
    "SchemaConfiguration": {"DatabaseName": "peers", "TableName": "rows", "RoleARN": "any"},
    "InputFormatConfiguration": {"Deserializer": {"OpenXJsonSerDe": {}}},
    "OutputFormatConfiguration": {"Serializer": {"ParquetSerDe": {}}}
  }
}}`

// eventColumns hold every member of harness.Events.
var eventColumns = []client.Column{
	{Name: "id", Type: "string"},
	{Name: "time", Type: "timestamp"},
	{Name: "sequence", Type: "bigint"},
	{Name: "user", Type: "struct<id:string,plan:string,session:string>"},
	{Name: "context", Type: "struct<ip:string,country:string,locale:string,timezone:string,device:string,user_agent:string>"},
	{Name: "type", Type: "string"},
	{Name: "properties", Type: "struct<url:string,referrer:string,load_ms:int,query:string,results:int,page:int,sku:string,name:string," +
		"quantity:int,price:double,order_id:string,payment:string,total:double,items:array<struct<sku:string,quantity:int,price:double>>," +
		"stars:int,text:string>"},
}

// openFiles makes a delivery stream to a directory of the node.
func (r *runnel) openFiles(ctx context.Context, c *client.Client, name string, l load) (topic, error) {
	var err error
	if l.name == rows.name {
		if _, err = c.PutSchema(ctx, client.Schema{Database: "peers", Table: "rows", Columns: eventColumns}); err == nil {
			err = c.CreateDeliveryTo(ctx, name, "", fmt.Sprintf(toRows, name, fileMiB, int(fileAge.Seconds())))
		}
	} else {
		err = c.CreateDelivery(ctx, name, "", client.Bucket{Name: name, BufferMiB: fileMiB, BufferFor: fileAge, Compression: "GZIP"})
	}
	for err == nil {
		var d client.DeliveryInfo
		if d, err = c.DescribeDelivery(ctx, name); err == nil && d.Status == "ACTIVE" {
			return &files{dir: filepath.Join(r.running.DataDir(0), "delivery", name), parquet: l.name == rows.name, to: &deliveryStream{c, name}}, nil
		}
		err = errors.Join(err, retry.Wait(ctx, 100*time.Millisecond))
	}
	return nil, errors.Join(err, c.Close())
}

type deliveryStream struct {
	client *client.Client
	name   string
}

func (d *deliveryStream) Put(ctx context.Context, records []client.Record) error {
	// The lines are joined into one buffer, as for Benthos. The empty last element ends the last line.
	all := make([][]byte, len(records)+1)
	for i, r := range records {
		all[i] = r.Data
	}
	text, all := bytes.Join(all, []byte("\n")), all[:len(records)]
	for i := range all {
		size := len(all[i]) + 1
		all[i], text = text[:size], text[size:]
	}
	results, err := d.client.PutDelivery(ctx, d.name, all)
	for i := range results {
		err = errors.Join(err, results[i].Err)
	}
	return err
}

func (d *deliveryStream) drop(ctx context.Context) error {
	return errors.Join(d.client.DeleteDelivery(ctx, d.name), d.client.Close())
}
