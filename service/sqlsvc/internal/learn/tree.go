package learn

import "container/heap"

// nodeID indexes a tree's nodes, of which there are fewer than twice the sample size.
type nodeID int16

const none nodeID = -1

// node is a cut with two children, or a leaf with one point.
type node struct {
	cut       float32   // a point whose coordinate is at most cut belongs to the first child
	children  [2]nodeID // none in a leaf
	dimension uint16
	copies    uint16 // how many samples equal a leaf's point
}

func (n *node) isLeaf() bool { return n.children[0] == none }

func (n *node) side(coordinate float32) int {
	if coordinate <= n.cut {
		return 0
	}
	return 1
}

// interval is the extent of a bounding box in one dimension.
type interval struct{ min, max float32 }

func (v interval) union(w interval) interval { return interval{min(v.min, w.min), max(v.max, w.max)} }

// gap returns how far x lies outside the interval. Differences need 64 bits not to overflow.
func (v interval) gap(x float32) float64 {
	switch {
	case x < v.min:
		return float64(v.min) - float64(x)
	case x > v.max:
		return float64(x) - float64(v.max)
	}
	return 0
}

// measure extends box to contain point. It returns the summed side lengths of the result, and the
// part of them that was added. A random cut separates point from box with probability gap/total.
func measure(box []interval, point []float32) (gap, total float64) {
	for d, v := range box {
		gap += v.gap(point[d])
		total += float64(v.max) - float64(v.min)
	}
	return gap, total + gap
}

// tree is a random cut tree over a sample of points. Nothing observable depends on node IDs,
// which a restore reassigns.
type tree struct {
	dimensions int
	root       nodeID
	nodes      []node
	boxes      []interval // the bounding box of each node; a leaf's box is its point
	free       []nodeID
	samples    reservoir
}

func (t *tree) box(id nodeID) []interval { return t.boxes[int(id)*t.dimensions:][:t.dimensions] }

// offer adds point if the sample has room for it, or a point of higher rank to evict.
func (t *tree) offer(point []float32, rank float64, capacity int, random *generator) {
	slot := 0
	switch {
	case len(t.samples) < capacity:
		slot, t.samples = len(t.samples), append(t.samples, sample{})
	case rank < t.samples[0].rank:
		t.root = t.remove(t.root, t.samples[0].leaf)
	default:
		return
	}
	t.samples[slot].rank = rank
	t.root, t.samples[slot].leaf = t.insert(t.root, point, random)
	heap.Fix(&t.samples, slot)
}

// insert adds point below id, and returns the new root of that subtree and the point's leaf. The
// result is distributed like a tree built from all its points at once.
func (t *tree) insert(id nodeID, point []float32, random *generator) (root, leaf nodeID) {
	if id == none {
		leaf = t.newLeaf(point, 1)
		return leaf, leaf
	}
	n := t.nodes[id]
	if gap, total := measure(t.box(id), point); gap > 0 {
		if offset := random.next() * total; offset < gap || n.isLeaf() {
			parent := cutInGap(t.box(id), point, offset)
			leaf = t.newLeaf(point, 1)
			side := parent.side(point[parent.dimension])
			parent.children[side], parent.children[1-side] = leaf, id
			return t.refit(t.allocate(parent)), leaf
		}
	} else if n.isLeaf() {
		t.nodes[id].copies++
		return id, id
	}
	side := n.side(point[n.dimension])
	n.children[side], leaf = t.insert(n.children[side], point, random)
	t.nodes[id] = n
	return t.refit(id), leaf
}

// cutInGap returns the cut at offset along the concatenated gaps between box and point.
func cutInGap(box []interval, point []float32, offset float64) (n node) {
	for d, v := range box {
		gap := v.gap(point[d])
		if gap == 0 {
			continue
		}
		from, to := min(point[d], v.max), max(point[d], v.min)
		n = node{dimension: uint16(d), cut: float32(float64(from) + min(offset, gap))}
		if n.cut >= to { // rounding must not put both on one side
			n.cut = from
		}
		if offset -= gap; offset < 0 {
			break
		}
	}
	return n
}

// remove deletes one copy of leaf below id, and returns the new root of that subtree.
func (t *tree) remove(id, leaf nodeID) nodeID {
	n := &t.nodes[id]
	if id == leaf {
		if n.copies--; n.copies > 0 {
			return id
		}
		t.free = append(t.free, id)
		return none
	}
	side := n.side(t.box(leaf)[n.dimension].min)
	if n.children[side] = t.remove(n.children[side], leaf); n.children[side] == none {
		t.free = append(t.free, id)
		return n.children[1-side]
	}
	return t.refit(id)
}

// refit recomputes the box of id from its children, and returns id.
func (t *tree) refit(id nodeID) nodeID {
	children := t.nodes[id].children
	box, left, right := t.box(id), t.box(children[0]), t.box(children[1])
	for d := range box {
		box[d] = left[d].union(right[d])
	}
	return id
}

func (t *tree) newLeaf(point []float32, copies uint16) nodeID {
	id := t.allocate(node{children: [2]nodeID{none, none}, copies: copies})
	box := t.box(id)
	for d, x := range point {
		box[d] = interval{x, x}
	}
	return id
}

func (t *tree) allocate(n node) nodeID {
	if last := len(t.free) - 1; last >= 0 {
		id := t.free[last]
		t.nodes[id], t.free = n, t.free[:last]
		return id
	}
	t.nodes, t.boxes = append(t.nodes, n), append(t.boxes, make([]interval, t.dimensions)...)
	return nodeID(len(t.nodes) - 1)
}

type sample struct {
	rank float64
	leaf nodeID
}

// reservoir is a heap whose first sample has the highest rank.
type reservoir []sample

func (r reservoir) Len() int           { return len(r) }
func (r reservoir) Less(i, j int) bool { return r[i].rank > r[j].rank }
func (r reservoir) Swap(i, j int)      { r[i], r[j] = r[j], r[i] }
func (r *reservoir) Push(s any)        { *r = append(*r, s.(sample)) }

func (r *reservoir) Pop() any {
	last := (*r)[len(*r)-1]
	*r = (*r)[:len(*r)-1]
	return last
}
