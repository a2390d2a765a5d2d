package s3store

import "testing"

func TestOldSeaweedFSIsRecognized(t *testing.T) {
	for server, want := range map[string]bool{
		"SeaweedFS 30GB 4.18": true, "SeaweedFS 8000GB 3.99": true, "SeaweedFS 30GB 4.09": true, "SeaweedFS S3": true,
		"SeaweedFS 30GB 4.53": false, "SeaweedFS 30GB 4.100": false, "SeaweedFS 30GB 5.00": false, "AmazonS3": false, "nginx/1.22": false, "": false,
	} {
		if got := isOldRelease(server); got != want {
			t.Errorf("%q: got %v", server, got)
		}
	}
}

func TestResponseOfProxyDoesNotHideSeaweedFS(t *testing.T) {
	var s Store
	if s.recognize("nginx/1.22"); s.seaweedFS.Load() {
		t.Error("nginx was taken for SeaweedFS")
	}
	s.recognize("SeaweedFS 30GB 4.53")
	if s.recognize("nginx/1.22"); !s.seaweedFS.Load() {
		t.Error("SeaweedFS was forgotten")
	}
}
