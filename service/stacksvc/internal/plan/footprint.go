package plan

// Footprint estimates the heap that the template and the properties of its resources take while they are applied.
// Nested stacks take turns, so only the largest counts.
func (p *Plan) Footprint() int64 {
	return int64(len(p.Original)) + heapBytes(p.Processed) + p.resourceBytes + p.nestedBytes
}

// heapBytes estimates the size of a decoded JSON value. A small map takes more than ten times its text.
func heapBytes(value any) int64 {
	const header, smallMap, entry = 32, 256, 48
	size := int64(header)
	switch v := value.(type) {
	case string:
		size += int64(len(v))
	case []any:
		for _, item := range v {
			size += heapBytes(item)
		}
	case map[string]any:
		size += smallMap
		for key, item := range v {
			size += entry + int64(len(key)) + heapBytes(item)
		}
	}
	return size
}
