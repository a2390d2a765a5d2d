package s3store

import (
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/stream"
)

// Old releases of SeaweedFS return wrong listings without an error:
//
//   - They sort a folder by its name without the slash, so a/b comes before a.txt. Clients rely on byte order:
//     "aws s3 sync --delete" deletes an object that comes too late.
//   - They read two more entries of a folder than the page has room for. If three of those are empty folders or
//     delete markers, the rest of the folder is missing, and the page is not marked as truncated.
//   - They skip versions between the pages of a listing of versions.
//
// Two requests are reliable: a listing of one folder in a bucket that has never had versioning, and a listing of
// versions that is not truncated. This file makes those requests, and walk.go builds pages from them.

// firstFixedSeaweedFS is the oldest release that is known to have none of those faults.
var firstFixedSeaweedFS = []int{4, 53}

// oldSeaweedFSRisk names the races that a node can neither prevent nor detect.
const oldSeaweedFSRisk = "an older release can lose an object that is written while it removes the object's empty folder, " +
	"and can accept two conditional writes of one key while one of its hosts fails"

var seaweedFSRelease = regexp.MustCompile(`^SeaweedFS .*?(\d+)\.(\d+)`)

// recognize records what a response's Server header says about the store. Another name proves nothing, because a
// proxy may have responded.
func (s *Store) recognize(server string) {
	if strings.HasPrefix(server, "SeaweedFS") {
		s.seaweedFS.Store(true)
	}
	if !isOldRelease(server) {
		return
	}
	if s.oldSeenAt.Swap(time.Now().Unix()) == 0 {
		s.cfg.Logger.Warn("upgrade the object store to SeaweedFS 4.53 or later", "release", server, "risk", oldSeaweedFSRisk)
	}
}

// isOldSeaweedFS reports whether an old release has responded in the last five minutes. During an upgrade, several
// releases may share one address.
func (s *Store) isOldSeaweedFS() bool {
	return time.Since(time.Unix(s.oldSeenAt.Load(), 0)) < 5*time.Minute
}

func isOldRelease(server string) bool {
	match := seaweedFSRelease.FindStringSubmatch(server)
	if match == nil {
		return strings.HasPrefix(server, "SeaweedFS")
	}
	major, _ := strconv.Atoi(match[1]) // a number that is too large becomes the largest
	minor, _ := strconv.Atoi(match[2])
	return slices.Compare([]int{major, minor}, firstFixedSeaweedFS) < 0
}

// trusted returns the result of direct, or that of walked if the store is an old SeaweedFS. The node may learn
// that only from direct's response.
func trusted[T any](s *Store, direct, walked func() (T, error)) (T, error) {
	if !s.isOldSeaweedFS() {
		if result, err := direct(); !s.isOldSeaweedFS() {
			return result, err
		}
	}
	return walked()
}

// folders reads one folder at a time.
type folders struct {
	bucket    *Bucket
	versioned bool
}

func (b *Bucket) folders(ctx context.Context) (folders, error) {
	versioned, err := b.everVersioned(ctx)
	return folders{b, versioned}, err
}

// isSubfolder reports whether an entry that was listed for prefix is a folder below it, and not an object.
func isSubfolder(key, prefix string) bool {
	return strings.HasSuffix(key, "/") && key != folderOf(prefix)
}

// children returns the store's next page of the objects and subfolders that begin with prefix. If there are more,
// next is the last one's name without a slash, and all later entries are greater than that.
func (f folders) children(ctx context.Context, prefix, marker string, wanted int) (entries []store.Info, next string, err error) {
	b := f.bucket
	if f.versioned {
		versions, err := b.folderVersions(ctx, prefix)
		for _, v := range versions {
			if v.Latest && !v.Marker && (marker == "" || strings.TrimSuffix(v.Key, "/") > marker) {
				entries = append(entries, v.Info)
			}
		}
		return entries, "", err
	}
	in := &s3.ListObjectsInput{Bucket: &b.at.Bucket, Prefix: aws.String(b.at.Prefix + prefix), Delimiter: aws.String("/"), MaxKeys: aws.Int32(int32(min(wanted+2, maxPage)))}
	if marker != "" {
		in.Marker = aws.String(b.at.Prefix + marker)
	}
	out, err := b.client.ListObjects(ctx, in)
	if err != nil {
		return nil, "", b.translate(err)
	}
	add := func(e store.Info) {
		if key, inside := strings.CutPrefix(e.Key, b.at.Prefix); inside && strings.HasPrefix(key, prefix) {
			e.Key, next = key, max(next, strings.TrimSuffix(key, "/"))
			entries = append(entries, e)
		}
	}
	for _, o := range out.Contents {
		add(listedInfo(aws.ToString(o.Key), o.ETag, o.Size, o.LastModified, string(o.StorageClass)))
	}
	for _, p := range out.CommonPrefixes {
		add(store.Info{Key: aws.ToString(p.Prefix)})
	}
	if !aws.ToBool(out.IsTruncated) {
		return entries, "", nil
	} else if next <= marker {
		return nil, "", b.store.unavailable(errNoProgress, errNoProgress.Error())
	}
	return entries, next, nil
}

// hasObjects reports whether there is an object in a folder or below it.
func (f folders) hasObjects(ctx context.Context, folder string) (found bool, err error) {
	if checkPath(folder) != nil {
		return true, nil // it cannot be read, so it must not count as empty
	}
	if found, err = f.bucket.listsAny(ctx, folder); found || err != nil { // one request for any depth, but it can miss objects
		return found, err
	}
	for marker := ""; ; {
		entries, next, err := f.children(ctx, folder, marker, maxPage)
		for i := 0; i < len(entries) && !found && err == nil; i++ {
			if found = !isSubfolder(entries[i].Key, folder); !found {
				found, err = f.hasObjects(ctx, entries[i].Key)
			}
		}
		if marker = next; found || err != nil || next == "" {
			return found, err
		}
	}
}

// folderVersions returns all versions and subfolders that begin with prefix, sorted. A subfolder has only a key,
// and counts as the latest version.
func (b *Bucket) folderVersions(ctx context.Context, prefix string) ([]Version, error) {
	out, err := b.client.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{
		Bucket: &b.at.Bucket, Prefix: aws.String(b.at.Prefix + prefix), Delimiter: aws.String("/"), MaxKeys: aws.Int32(maxPage),
	})
	if err != nil {
		return nil, b.translate(err)
	}
	if aws.ToBool(out.IsTruncated) {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "the prefix %.200q has more than %d versions and folders, which SeaweedFS before 4.53 cannot list completely; "+
			"use a longer prefix, or upgrade the object store (%s)", prefix, maxPage, b.store.cfg.Name)
	}
	all := listedVersions(out)
	for _, p := range out.CommonPrefixes {
		all = append(all, Version{Info: store.Info{Key: aws.ToString(p.Prefix)}, Latest: true})
	}
	if folder := b.at.Prefix + prefix; strings.HasSuffix(prefix, "/") && !slices.ContainsFunc(all, func(v Version) bool { return v.Key == folder }) {
		// The object that marks a folder has no versions, and is missing from that listing.
		out, err := b.client.ListObjects(ctx, &s3.ListObjectsInput{Bucket: &b.at.Bucket, Prefix: &folder, Delimiter: aws.String("/"), MaxKeys: aws.Int32(1)})
		if err != nil {
			return nil, b.translate(err)
		}
		for _, o := range out.Contents {
			if aws.ToString(o.Key) == folder {
				all = append(all, Version{Info: listedInfo(folder, o.ETag, o.Size, o.LastModified, ""), ID: "null"})
			}
		}
	}
	all = slices.DeleteFunc(all, func(v Version) bool { return !strings.HasPrefix(v.Key, b.at.Prefix+prefix) })
	slices.SortStableFunc(all, newestFirst)
	for i := range all {
		all[i].Key = all[i].Key[len(b.at.Prefix):]
		all[i].Latest = i == 0 || all[i].Key != all[i-1].Key // SeaweedFS also marks the version from before versioning
	}
	return all, nil
}
