package jq

import "slices"

func arrayBuiltins() map[string]builtin {
	return map[string]builtin{
		"add/0": ofInput(func(m *machine, in any) (any, error) {
			values, err := m.elements(in)
			if err != nil {
				return nil, err
			}
			return m.sum(values)
		}),
		"sort/0": ofInput(func(m *machine, in any) (any, error) {
			if _, ok := in.([]any); !ok {
				return nil, m.mismatch(in, "cannot be sorted, as it is not an array")
			}
			return sortBy(m, in, in)
		}),
		"_sort/1":    withArgument(sortBy),
		"_group/1":   withArgument(groupBy),
		"_min/1":     extreme(func(order int) bool { return order < 0 }),
		"_max/1":     extreme(func(order int) bool { return order >= 0 }),
		"_flatten/1": withArgument(func(m *machine, in, depth any) (any, error) { return flatten(m, nil, in, depth) }),
		"indices/1":  withArgument(indices),
		"bsearch/1":  withArgument(binarySearch),
	}
}

type keyed struct{ key, value any }

func sorted(m *machine, in, by any) ([]keyed, error) {
	values, keys, ok := both[[]any](in, by)
	if !ok || len(values) != len(keys) {
		return nil, m.mismatch2(in, by, "cannot be sorted, as they are not both arrays")
	}
	m.alloc(len(values) * elementBytes)
	all := make([]keyed, len(values))
	for i := range all {
		all[i] = keyed{keys[i], values[i]}
	}
	slices.SortStableFunc(all, func(a, b keyed) int { return m.compare(a.key, b.key) })
	return all, nil
}

func sortBy(m *machine, in, by any) (any, error) {
	all, err := sorted(m, in, by)
	var values []any
	for _, k := range all {
		values = m.push(values, k.value)
	}
	return values, err
}

func groupBy(m *machine, in, by any) (any, error) {
	all, err := sorted(m, in, by)
	var groups, group []any
	for i, k := range all {
		group = m.push(group, k.value)
		if i+1 == len(all) || !m.equal(k.key, all[i+1].key) {
			groups, group = m.push(groups, group), nil
		}
	}
	return groups, err
}

// extreme returns the element with the best key. better gets the order of a later key to the best so far.
func extreme(better func(order int) bool) builtin {
	return withArgument(func(m *machine, in, by any) (any, error) {
		values, keys, ok := both[[]any](in, by)
		if !ok || len(values) != len(keys) {
			return nil, m.mismatch2(in, by, "cannot be iterated over")
		}
		best := 0
		for i := 1; i < len(keys); i++ {
			if better(m.compare(keys[i], keys[best])) {
				best = i
			}
		}
		return element(values, float64(best)), nil
	})
}

func flatten(m *machine, flat []any, in, depth any) ([]any, error) {
	m.enter()
	defer m.leave()
	values, err := m.elements(in)
	for i := 0; i < len(values) && err == nil; i++ {
		if _, nested := values[i].([]any); !nested || depth == 0.0 {
			flat = m.push(flat, values[i])
			continue
		}
		var less any
		if less, err = subtract(m, depth, 1.0); err == nil {
			flat, err = flatten(m, flat, values[i], less)
		}
	}
	return flat, err
}

func indices(m *machine, in, part any) (any, error) {
	if s, sub, ok := both[string](in, part); ok {
		return m.offsets(s, sub), nil
	}
	_, inArray := in.([]any)
	if _, isArray := part.([]any); inArray && !isArray {
		part = []any{part}
	}
	return m.index(in, part)
}

func binarySearch(m *machine, in, target any) (any, error) {
	array, ok := in.([]any)
	if !ok && in != nil {
		return nil, m.mismatch(in, "cannot be searched, as it is not an array")
	}
	low, high := 0, len(array)-1
	for low <= high {
		middle := (low + high) / 2
		switch order := m.compare(array[middle], target); {
		case order == 0:
			return float64(middle), nil
		case order < 0:
			low = middle + 1
		default:
			high = middle - 1
		}
	}
	return float64(-1 - low), nil
}
