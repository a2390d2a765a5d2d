package shardlog

import "testing"

func untilReadSpec(index uint32) ShardSpec {
	s := spec(index, 168)
	s.UntilRead = true
	return s
}

// Records that wait for their readers go when all of them have done them, and not before.
func TestTrimOfWhatIsRead(t *testing.T) { inBothLayouts(t, testTrimOfWhatIsRead) }

func testTrimOfWhatIsRead(t *testing.T, r *replica) {
	smallSegments(r, 1)
	r.opened(Stamp{1, 1}, untilReadSpec(0), untilReadSpec(1))
	for range 3 { // a segment each, of positions 1, 2 and 3
		r.put(Stamp{1, 1000}, id(0), texts("a", 1))
	}
	trimmed := func(ms int64) (n int) {
		t.Helper()
		for segment := uint64(1); segment <= 3; segment++ {
			_, before, err := r.m.Readers().Have(SegmentID{Class: r.class(ClassRead), Segment: segment})
			if err != nil {
				t.Fatal(err)
			}
			a := r.do(Stamp{1, ms}, Trim{Segments: []SegmentID{{Class: r.class(ClassRead), Segment: segment}}}).(Answer)
			if before && a.Refused > 0 {
				t.Errorf("segment %d is said to be read and does not go", segment)
			}
			n += a.Trimmed
		}
		return n
	}
	if n := trimmed(2000); n != 0 {
		t.Errorf("%d segments went before anybody read", n)
	}
	held := r.lease("m", 0, 0)
	if n := trimmed(2000); n != 0 {
		t.Errorf("%d segments went before the reader had begun", n)
	}
	r.save(0, held.Epoch, 2, false)
	for _, restart := range []bool{true, false} {
		if restart {
			r.start()
		}
		if n, want := trimmed(2000), map[bool]int{true: 1}[restart]; n != want {
			t.Errorf("%d segments went, want %d", n, want)
		}
	}
	if all := r.readAll(id(0), 2, 0, 10); len(all) != 2 {
		t.Errorf("left are %v", all)
	}
	if n := trimmed(2000 + day); n != 0 {
		t.Errorf("%d segments went after a day in which nobody read them", n)
	}
	all := Trim{Segments: []SegmentID{{Class: r.class(ClassRead), Segment: 2}, {Class: r.class(ClassRead), Segment: 3}}, Crowded: true}
	if a := r.do(Stamp{1, 2000 + day}, all).(Answer); a.Trimmed != 2 {
		t.Errorf("when there is no room: %+v", a)
	}
}

// A segment of several shards waits for the readers of each.
func TestTrimWaitsForAllReaders(t *testing.T) { inBothLayouts(t, testTrimWaitsForAllReaders) }

func testTrimWaitsForAllReaders(t *testing.T, r *replica) {
	r.opened(Stamp{1, 1}, untilReadSpec(0), untilReadSpec(1))
	r.put(Stamp{1, 1000}, id(0), texts("a", 2))
	r.put(Stamp{1, 1000}, id(1), texts("b", 1))
	trim := func() int {
		return r.do(Stamp{1, 2000}, Trim{Segments: []SegmentID{{Class: r.class(ClassRead), Segment: 1}}}).(Answer).Trimmed
	}
	first, second := r.lease("m", 0, 0), r.lease("m", 1, 0)
	r.save(0, first.Epoch, 3, false) // all that the shard has; the segment goes on to position 3
	if trim() != 0 || len(r.readAll(id(0), 0, 0, 10)) != 2 {
		t.Error("the second shard was not read, and the segment takes blocks")
	}
	r.do(Stamp{1, 2000}, Configure{SegmentBytes: 1})
	r.put(Stamp{1, 2000}, id(1), texts("d", 1)) // position 4, in a segment of its own
	if trim() != 0 || len(r.readAll(id(0), 0, 0, 10)) != 0 || len(r.readAll(id(1), 0, 0, 10)) != 2 {
		t.Error("what is read does not go alone")
	}
	r.save(1, second.Epoch, 4, false)
	if trim() != 1 || len(r.readAll(id(1), 0, 0, 10)) != 1 {
		t.Error("both shards are read")
	}
	r.put(Stamp{1, 3000}, id(0), texts("c", 1)) // in a segment of its own
	if all := r.readAll(id(0), 3, 0, 10); len(all) != 1 || all[0].data != "c-0" {
		t.Errorf("read %v", all)
	}
}

// What one reader has done does not take along what waits for another for more than a day.
func TestTrimKeepsWhatWaits(t *testing.T) { inBothLayouts(t, testTrimKeepsWhatWaits) }

func testTrimKeepsWhatWaits(t *testing.T, r *replica) {
	r.opened(Stamp{1, 1}, untilReadSpec(0), untilReadSpec(1))
	r.put(Stamp{1, 1000}, id(0), texts("a", 2))
	r.put(Stamp{1, 1000}, id(1), texts("b", 1))
	r.do(Stamp{1, 2000}, Configure{SegmentBytes: 1})
	r.put(Stamp{1, 2000}, id(1), texts("c", 1)) // in a segment of its own
	held := r.lease("m", 0, 0)
	r.save(0, held.Epoch, 3, false)
	a := r.do(Stamp{1, 3 * day}, Trim{Segments: []SegmentID{{Class: r.class(ClassRead), Segment: 1}}}).(Answer)
	if left := r.readAll(id(1), 0, 0, 10); a.Trimmed != 0 || len(left) != 2 || len(r.readAll(id(0), 0, 0, 10)) != 0 {
		t.Errorf("%+v; of the shard that nobody read there is %v", a, left)
	}
}
