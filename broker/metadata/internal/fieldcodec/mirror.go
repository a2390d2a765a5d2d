package fieldcodec

import "github.com/runnel-io/runnel/internal/core/mirror"

// MirrorState is one byte.
func (f *Codec) MirrorState(v *mirror.State) {
	f.Byte((*byte)(v))
	f.Require(*v <= mirror.Stopped)
}

// AddedRole is like Added, with the epoch as the value, which the other fields follow.
func (f *Codec) AddedRole(tag byte, v *mirror.Role) {
	if f.Added(tag, &v.Epoch); v.Epoch != 0 {
		f.MirrorState(&v.State)
		f.String(&v.Mirror)
		f.String(&v.Source)
		f.String(&v.StoppedBy)
	}
}

// AddedString is like Added, with the value 1, which the text follows.
func (f *Codec) AddedString(tag byte, v *string) {
	present := uint32(min(len(*v), 1))
	if f.Added(tag, &present); present != 0 {
		f.String(v)
	}
}
