// Package numeral splits the text of a decimal number, for parsers that must not round it to a float.
package numeral

// maxExponent is where exponents saturate. No input has enough zeros to bring such a number back into range.
const maxExponent = 1 << 27

// Split returns the parts of a text such as "-12.50e3", "+.5" or "7.". It reports false unless all of
// s is such a number.
func Split(s string) (negative bool, whole, fraction string, exponent int, ok bool) {
	negative, s = cutSign(s)
	whole, s = cutDigits(s)
	if s != "" && s[0] == '.' {
		fraction, s = cutDigits(s[1:])
	}
	exponent, ok = parseExponent(s)
	return negative, whole, fraction, exponent, ok && len(whole)+len(fraction) > 0
}

// parseExponent parses "" or an exponent such as "e-5".
func parseExponent(s string) (exponent int, ok bool) {
	if s == "" || s[0] != 'e' && s[0] != 'E' {
		return 0, s == ""
	}
	negative, rest := cutSign(s[1:])
	digits, rest := cutDigits(rest)
	for i := range len(digits) {
		exponent = min(exponent*10+int(digits[i]-'0'), maxExponent)
	}
	if negative {
		exponent = -exponent
	}
	return exponent, digits != "" && rest == ""
}

func cutSign(s string) (negative bool, rest string) {
	if s != "" && (s[0] == '-' || s[0] == '+') {
		return s[0] == '-', s[1:]
	}
	return false, s
}

func cutDigits(s string) (digits, rest string) {
	i := 0
	for i < len(s) && '0' <= s[i] && s[i] <= '9' {
		i++
	}
	return s[:i], s[i:]
}
