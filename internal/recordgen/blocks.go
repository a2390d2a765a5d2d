package recordgen

// body parses the inside of a block up to its {{end}} or, if or is allowed, up to an {{or}}, which
// it returns.
func (a *action) body(orAllowed bool) (body sequence, size span, or *action) {
	if a.depth == MaxDepth {
		a.fail(a.offset, "blocks are nested more than %d deep", MaxDepth)
	}
	if a.finish() != nil {
		return nil, span{}, nil
	}
	pieces, end, err := a.pieces(a.depth + 1)
	switch {
	case err != nil:
		a.err = err
	case end == nil:
		a.fail(a.offset, "{{%s}} has no {{end}}", a.name)
	case end.name == "end":
		end.usage = "{{end}}"
		a.err = end.finish()
	case orAllowed:
		or = end
	default:
		a.fail(end.offset, "{{or}} must be directly inside {{oneof}}")
	}
	body, size = join(pieces)
	return body, size, or
}

// repeat compiles a block that is generated several times.
func (a *action) repeat() (emitter, span) {
	a.usage = `{{repeat MIN [MAX] ["SEPARATOR"]}}`
	least, most := a.count()
	separator := ""
	if a.more() {
		arg := a.quoted()
		if separator = arg.text; arg.weight != nil {
			a.fail(arg.weight.offset, "a separator has no weight; write %s", a.usage)
		}
	}
	body, size, _ := a.body(false)
	each := max(size.most, 1) + len(separator) // an empty body takes time too
	if most > (a.limit+len(separator))/each && a.err == nil {
		a.err = a.tooLarge(a.offset)
	}
	emit := func(dst []byte, s *State) []byte {
		for i := range s.between(least, most) {
			if i > 0 {
				dst = append(dst, separator...)
			}
			dst = body.append(dst, s)
		}
		return dst
	}
	return emit, span{least*size.least + max(least-1, 0)*len(separator), most*each - len(separator)}
}

// oneOf compiles a block of alternatives.
func (a *action) oneOf() (emitter, span) {
	var bodies []sequence
	var shares weights
	all := span{least: a.limit}
	for head := a; head != nil; {
		head.usage = "{{" + head.name + " [WEIGHT]}}"
		weight := int64(1)
		if head.more() {
			weight = head.integer(1, maxWeight)
		}
		a.err = head.finish()
		body, size, or := a.body(true)
		bodies, shares, head = append(bodies, body), shares.add(weight), or
		all = span{min(all.least, size.least), max(all.most, size.most)}
	}
	all.most++ // choosing takes time, however little the alternatives generate
	return func(dst []byte, s *State) []byte { return bodies[shares.pick(s)].append(dst, s) }, all
}

// perKey compiles a block whose random values depend only on the partition key.
func (a *action) perKey() (emitter, span) {
	a.usage = "{{perkey}}"
	body, size, _ := a.body(false)
	block := mix(uint64(a.offset)) // two blocks must not draw the same values
	size.most++                    // as in oneOf
	return func(dst []byte, s *State) []byte {
		outside := s.random
		s.random = mix(s.keyHash() ^ block)
		dst = body.append(dst, s)
		s.random = outside
		return dst
	}, size
}
