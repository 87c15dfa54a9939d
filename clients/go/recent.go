package globalstate

const recentKeys = 10000

// recent is a map that retains the recentKeys keys that were added last. Its zero value is empty.
type recent[K comparable, V any] struct {
	values map[K]V
	keys   []K // oldest first
}

func (r *recent[K, V]) put(key K, value V) {
	if r.values == nil {
		r.values = map[K]V{}
	}
	if _, exists := r.values[key]; !exists {
		if len(r.keys) == recentKeys {
			delete(r.values, r.keys[0])
			r.keys = r.keys[1:]
		}
		r.keys = append(r.keys, key)
	}
	r.values[key] = value
}
