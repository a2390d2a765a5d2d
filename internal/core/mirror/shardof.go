package mirror

import "math/big"

// ShardOf returns the shard of a sequence number in the layout of AWS. Unlike stream.ParseSequence, it
// accepts any value in the bits that Runnel does not use.
func ShardOf(number string) (shard uint32, ok bool) {
	const digits, version = 56, 2
	if len(number) != digits || !ValidNumber(number) {
		return 0, false
	}
	n, _ := new(big.Int).SetString(number, 10)
	bits := func(from, count uint) uint64 {
		part := new(big.Int).Rsh(n, from)
		return part.And(part, big.NewInt(1<<count-1)).Uint64()
	}
	return uint32(bits(4, 32)), bits(0, 4) == version && bits(184, 4) == version && bits(144, 4) == bits(4, 4)
}
