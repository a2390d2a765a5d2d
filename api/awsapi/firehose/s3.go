package firehose

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/pack"
)

const (
	defaultPartitionRetrySec = 300
)

// unavailable refuses what is not built.
func unavailable(what string) error {
	return awsapi.InvalidArgument(fmt.Sprintf("%s is not available on this server.", what))
}

// newS3 is a bucket about which nothing was said.
func newS3() *definition.S3 {
	return &definition.S3{BufferMiB: definition.DefaultBufferMiB, BufferSec: definition.DefaultBufferSec, Compression: pack.None}
}

func isS3(d *definition.Definition) bool { return d.S3 != nil }

// applyS3 changes to what a configuration or an update says.
func applyS3(d *definition.Definition, r shape.Struct) error {
	if d.S3 == nil {
		d.S3 = newS3()
	}
	return applyBucket(d.S3, r)
}

// applyBucket changes a bucket, be it the destination or that of a backup.
func applyBucket(to *definition.S3, r shape.Struct) error {
	if r.Has("BucketARN") {
		_, to.Bucket, _ = strings.Cut(r.Text("BucketARN"), ":::")
	}
	shapes.ReadText(r, "RoleARN", &to.Role)
	shapes.ReadText(r, "Prefix", &to.Prefix)
	shapes.ReadText(r, "ErrorOutputPrefix", &to.ErrorPrefix)
	applyHints(&to.BufferMiB, &to.BufferSec, r)
	shapes.ReadText(r, "CompressionFormat", &to.Compression)
	if e := r.Inner("EncryptionConfiguration"); r.Has("EncryptionConfiguration") {
		if e.Has("NoEncryptionConfig") && e.Has("KMSEncryptionConfig") {
			return awsapi.InvalidArgument("Exactly one of NoEncryptionConfig and KMSEncryptionConfig can be specified.")
		}
		to.KMSKey = e.Inner("KMSEncryptionConfig").Text("AWSKMSKeyARN")
	}
	applyLogging(&to.Logging, r)
	return nil
}

// applyExtended is applyS3 with the members that came later.
func applyExtended(d *definition.Definition, r shape.Struct) error {
	switch {
	case d.BackupAll && r.Text("S3BackupMode") == disabled:
		return awsapi.InvalidArgument("S3BackupMode cannot be disabled once it is enabled.")
	}
	made := d.S3 == nil
	if err := applyS3(d, r); err != nil {
		return err
	}
	if err := applyPartitions(d.S3, r, made); err != nil {
		return err
	}
	shapes.ReadText(r, "FileExtension", &d.S3.Extension)
	shapes.ReadText(r, "CustomTimeZone", &d.S3.TimeZone)
	if err := applyConversion(d.S3, r); err != nil {
		return err
	}
	applyProcessing(d, r)
	d.BackupAll = d.BackupAll || r.Text("S3BackupMode") == enabled
	return applyBackup(d, r, "S3BackupConfiguration", "S3BackupUpdate")
}

// applyPartitions has objects of one partition each, or not: that is said when a delivery
// stream is made.
func applyPartitions(to *definition.S3, r shape.Struct, made bool) error {
	if !r.Has("DynamicPartitioningConfiguration") {
		return nil
	}
	said := r.Inner("DynamicPartitioningConfiguration")
	if made && said.Bool("Enabled") {
		to.Partitions = &definition.Partitions{RetrySec: defaultPartitionRetrySec}
		if !r.Inner("BufferingHints").Has("SizeInMBs") {
			to.BufferMiB = 64
		}
	}
	if said.Has("Enabled") && said.Bool("Enabled") != (to.Partitions != nil) {
		return awsapi.InvalidArgument("Dynamic Partitioning can only be enabled when a delivery stream is created, and cannot be disabled.")
	}
	changed := *cmp.Or(to.Partitions, to.Disabled.Partitions, &definition.Partitions{RetrySec: defaultPartitionRetrySec})
	changed.RetrySec = int(said.Inner("RetryOptions").Int("DurationInSeconds", int64(changed.RetrySec)))
	if to.Partitions != nil {
		to.Partitions = &changed
	} else {
		to.Disabled.Partitions = &changed
	}
	return nil
}

func describeS3(o shape.Out, d *definition.Definition) { describeBucket(o, d.S3) }

// describeBucket writes what S3DestinationDescription has.
func describeBucket(o shape.Out, b *definition.S3) {
	o.Text("RoleARN", b.Role)
	if b.Bucket != "" {
		o.Text("BucketARN", awsarn.S3+b.Bucket)
	}
	shapes.WriteText(o, "Prefix", b.Prefix)
	shapes.WriteText(o, "ErrorOutputPrefix", b.ErrorPrefix)
	describeHints(o, b.BufferMiB, b.BufferSec)
	o.Text("CompressionFormat", string(b.Compression))
	o.Struct("EncryptionConfiguration", func(o shape.Out) {
		if b.KMSKey == "" {
			o.Text("NoEncryptionConfig", noEncryption)
			return
		}
		o.Struct("KMSEncryptionConfig", func(o shape.Out) { o.Text("AWSKMSKeyARN", b.KMSKey) })
	})
	describeLogging(o, &b.Logging)
}

// describeExtended writes what ExtendedS3DestinationDescription has.
func describeExtended(o shape.Out, d *definition.Definition) {
	describeBucket(o, d.S3)
	describeProcessing(o, d)
	describeBackup(o, d)
	describeConversion(o, d.S3)
	if p := cmp.Or(d.S3.Partitions, d.S3.Disabled.Partitions); p != nil {
		o.Struct("DynamicPartitioningConfiguration", func(o shape.Out) {
			o.Bool("Enabled", d.S3.Partitions != nil)
			o.Struct("RetryOptions", func(o shape.Out) { o.Int("DurationInSeconds", int64(p.RetrySec)) })
		})
	}
	shapes.WriteText(o, "FileExtension", d.S3.Extension)
	shapes.WriteText(o, "CustomTimeZone", d.S3.TimeZone)
}

// describeBackup writes the optional backup of a destination that has a bucket of its own.
func describeBackup(o shape.Out, d *definition.Definition) {
	mode := disabled
	if d.BackupAll {
		mode = enabled
	}
	o.Text("S3BackupMode", mode)
	if d.Backup != nil {
		o.Struct("S3BackupDescription", func(o shape.Out) { describeBucket(o, d.Backup) })
	}
}
