package mirror

import "math/big"

// NumberTimes returns the two times in a sequence number that has the layout of AWS: the creation of
// its shard, and the arrival of its record or the end of the shard. Both are 0 for any other layout.
// Unlike stream.ParseSequence, it accepts any value in the bits whose meaning is unknown.
func NumberTimes(number string) (createdSec, arrivedSec int64) {
	if len(number) != 56 || !ValidNumber(number) {
		return 0, 0
	}
	n, _ := new(big.Int).SetString(number, 10)
	field := func(shift, width uint) int64 {
		f := new(big.Int).Rsh(n, shift)
		return f.And(f, big.NewInt(1<<width-1)).Int64()
	}
	if field(184, 4) != 2 || field(0, 4) != 2 {
		return 0, 0
	}
	return field(148, 36), field(36, 36)
}
