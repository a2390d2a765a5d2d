package learn

import "math"

// share is the part of a score that is due to one coordinate being too low or too high.
type share struct{ low, high float64 }

// scorer holds the scratch space for scoring one point.
type scorer struct {
	path      []nodeID // from the root to the leaf that the point falls into
	sampled   bool     // that leaf holds the point itself
	leafScore float64
	others    []interval
	shares    []share // in one tree
	total     []share // in all trees so far
}

func newScorer(dimensions int) scorer {
	return scorer{others: make([]interval, dimensions), shares: make([]share, dimensions), total: make([]share, dimensions)}
}

// score returns the expected reciprocal of the depth that point would have if it were inserted.
func (s *scorer) score(t *tree, point []float32) float64 {
	path := append(s.path[:0], t.root)
	n := &t.nodes[t.root]
	for !n.isLeaf() {
		child := n.children[n.side(point[n.dimension])]
		path, n = append(path, child), &t.nodes[child]
	}
	depth := len(path) - 1
	gap, _ := measure(t.box(path[depth]), point)
	s.path, s.sampled, s.leafScore = path, gap == 0, 1/float64(depth+1)
	if s.sampled {
		// Copies count as a balanced subtree, and a very frequent point scores up to a half less.
		copies := float64(n.copies)
		s.leafScore = (1 - copies/float64(2*len(t.samples))) / (float64(depth) + math.Log2(copies+1))
		return s.leafScore
	}
	score := s.leafScore
	for depth--; depth >= 0; depth-- {
		gap, total := measure(t.box(path[depth]), point)
		if gap == 0 { // all larger boxes contain the point too
			break
		}
		score += gap / total * (1/float64(depth+1) - score)
	}
	return score
}

// attribute divides amount among the coordinates whose cuts would isolate point, and adds the
// shares to total. It must follow score for the same tree and point.
func (s *scorer) attribute(t *tree, point []float32, amount float64) {
	even := s.leafScore / float64(2*len(point))
	for d := range s.shares {
		s.shares[d] = share{even, even}
	}
	depth := len(s.path) - 1
	if s.sampled {
		// Every box on the path contains the point, so use the boxes of the other points.
		for d := range s.others {
			s.others[d] = interval{math.MaxFloat32, -math.MaxFloat32}
		}
		depth--
	}
	for ; depth >= 0; depth-- {
		box := t.box(s.path[depth])
		if s.sampled {
			n := &t.nodes[s.path[depth]]
			for d, v := range t.box(n.children[1-n.side(point[n.dimension])]) {
				s.others[d] = s.others[d].union(v)
			}
			box = s.others
		}
		if !s.blend(box, point, depth) {
			break
		}
	}
	var sum float64
	for _, part := range s.shares {
		sum += part.low + part.high
	}
	scale := amount / sum
	for d, part := range s.shares {
		s.total[d].low += part.low * scale
		s.total[d].high += part.high * scale
	}
}

// blend accounts for the cuts that separate point from box, and reports whether there are any.
func (s *scorer) blend(box []interval, point []float32, depth int) bool {
	gap, total := measure(box, point)
	if gap == 0 {
		return false
	}
	kept, weight := 1-gap/total, 1/(total*float64(depth+1))
	for d, v := range box {
		part := share{s.shares[d].low * kept, s.shares[d].high * kept}
		if point[d] < v.min {
			part.low += v.gap(point[d]) * weight
		} else {
			part.high += v.gap(point[d]) * weight
		}
		s.shares[d] = part
	}
	return true
}
