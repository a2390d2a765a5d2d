package lz4dict

import "errors"

var errInvalid = errors.New("it is not an LZ4 block of its declared size")

// stride is how many bytes a short copy moves, whatever its length. Later sequences overwrite the excess.
const stride = 32

// Expand fills plain, and never writes beyond it. The format has no checksum, so a wrong dictionary can give
// wrong bytes without an error.
//
// The LZ4 library leaves its fast loop for every match in a dictionary, and here all matches are.
func Expand(plain, encoded, dictionary []byte) error {
	in, out := 0, 0
	for in < len(encoded) {
		token := int(encoded[in])
		in++
		n := token >> 4
		if n == 15 {
			n, in = extend(encoded, in, n)
		}
		if n > len(encoded)-in || n > len(plain)-out {
			return errInvalid
		}
		if n <= stride && in+stride <= len(encoded) && out+stride <= len(plain) {
			copyStride(plain[out:], encoded[in:])
		} else {
			copy(plain[out:], encoded[in:in+n])
		}
		if in, out = in+n, out+n; in == len(encoded) && out == len(plain) && token&15 == 0 {
			return nil
		}

		if in+2 > len(encoded) {
			return errInvalid
		}
		offset := int(encoded[in]) | int(encoded[in+1])<<8
		if in, n = in+2, token&15; n == 15 {
			n, in = extend(encoded, in, n)
		}
		n += minMatch
		from := len(dictionary) + out - offset
		if offset == 0 || from < 0 || n > len(plain)-out {
			return errInvalid
		}
		switch {
		case n <= stride && from+stride <= len(dictionary) && out+stride <= len(plain):
			copyStride(plain[out:], dictionary[from:])
		case from+n <= len(dictionary):
			copy(plain[out:], dictionary[from:from+n])
		default: // Encoder makes no such match
			for i := range n {
				if at := from + i; at < len(dictionary) {
					plain[out+i] = dictionary[at]
				} else {
					plain[out+i] = plain[at-len(dictionary)]
				}
			}
		}
		out += n
	}
	return errInvalid
}

// copyStride copies in halves, which the compiler does without a call.
func copyStride(dst, src []byte) {
	const half = stride / 2
	d, s := (*[stride]byte)(dst), (*[stride]byte)(src)
	*(*[half]byte)(d[:half]) = [half]byte(s[:half])
	*(*[half]byte)(d[half:]) = [half]byte(s[half:])
}

// extend adds the bytes that continue a length. If they are cut off, the length exceeds every limit.
func extend(encoded []byte, in, n int) (length, next int) {
	for ; in < len(encoded) && n <= MaxInputBytes; in++ {
		if n += int(encoded[in]); encoded[in] < 255 {
			return n, in + 1
		}
	}
	return 1 << 30, in
}
