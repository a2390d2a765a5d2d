package partkey

import (
	"regexp"
	"strings"
)

// Shape classifies the spelling of a value. A number or date has many spellings, such as 7, 07 and
// 7.0, which are far apart in text order. A scan can seek to one only if it knows which are in use.
//
// Shapes are stored, so ShapeOf must not change. Those from 1 to maxDigits mean that many decimal digits.
type Shape uint8

const (
	otherShape Shape = 0
	maxDigits  Shape = 18
	dateShape  Shape = 19
	nullShape  Shape = 20
)

// datePattern excludes time zones and 24:00:00, which can put a time on another day.
var datePattern = regexp.MustCompile(`^\d{4}-\d\d-\d\d([ T]([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d{1,6})?)?$`)

// ShapeOf returns the shape of a value.
func ShapeOf(value string) Shape {
	switch {
	case len(value) <= int(maxDigits) && strings.Trim(value, "0123456789") == "":
		return Shape(len(value))
	case value == Null:
		return nullShape
	case datePattern.MatchString(value):
		return dateShape
	}
	return otherShape
}

// Shapes is the set of shapes that the values of one partition key have.
type Shapes uint32

const digitShapes Shapes = 1<<(maxDigits+1) - 2

// With returns the set with one more shape.
func (s Shapes) With(shape Shape) Shapes { return s | 1<<shape }

func (s Shapes) has(shape Shape) bool { return s&(1<<shape) != 0 }
