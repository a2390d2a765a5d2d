// Package mkvtest builds synthetic Matroska for tests. It shares no code with package matroska, which it checks.
package mkvtest

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"slices"
)

// Track describes a track. Extra holds further elements of its entry.
type Track struct {
	Type         int
	CodecID      string
	CodecPrivate []byte
	Extra        []byte
}

// Tracks with real codec parameters: pictures of 64x64 with B-frames, and mono sound at 48 kHz.
var (
	H264 = Track{Type: 1, CodecID: "V_MPEG4/ISO/AVC", CodecPrivate: unhex(
		"0164000affe100186764000aacd94426c044000003000400000300c83c48965801000668ebe3cb22c0fdf8f800")}
	H265 = Track{Type: 1, CodecID: "V_MPEGH/ISO/HEVC", CodecPrivate: unhex(
		"0101600000009000000000001ef000fcfdf8f800000f03200001001840010c01ffff01600000030090000003000003001e959809" +
			"210001002842010101600000030090000003000003001ea020810596566924caf0168080000003008000000c8422000100074401c172b42240")}
	AAC = Track{Type: 2, CodecID: "A_AAC", CodecPrivate: unhex("1188")}
)

func unhex(text string) []byte {
	b, _ := hex.DecodeString(text)
	return b
}

const unknownSize = 1<<56 - 1

func element(id uint32, size uint64, content []byte) []byte {
	head := bytes.TrimLeft(binary.BigEndian.AppendUint32(nil, id), "\x00")
	return slices.Concat(binary.BigEndian.AppendUint64(head, 1<<56|size), content)
}

// Element returns an element whose content is the concatenated parts.
func Element(id uint32, parts ...[]byte) []byte {
	content := slices.Concat(parts...)
	return element(id, uint64(len(content)), content)
}

// Declared returns the ID and size of an element, without its content.
func Declared(id uint32, size uint64) []byte { return element(id, size, nil) }

// Uint returns an integer element.
func Uint(id uint32, v uint64) []byte { return Element(id, binary.BigEndian.AppendUint64(nil, v)) }

// Header returns all that precedes the clusters. Tracks are numbered from 1, and times are in milliseconds.
func Header(tracks ...Track) []byte {
	var entries [][]byte
	for i, t := range tracks {
		entries = append(entries, Element(0xAE, Uint(0xD7, uint64(i+1)), Uint(0x83, uint64(t.Type)),
			Element(0x86, []byte(t.CodecID)), Element(0x63A2, t.CodecPrivate), t.Extra))
	}
	return slices.Concat(Element(0x1A45DFA3, Element(0x4282, []byte("matroska"))), Declared(0x18538067, unknownSize),
		Element(0x1549A966, Uint(0x2AD7B1, 1_000_000)), Element(0x1654AE6B, entries...))
}

// Cluster returns a cluster of known size.
func Cluster(ms int64, blocks ...[]byte) []byte {
	return Element(0x1F43B675, Uint(0xE7, uint64(ms)), slices.Concat(blocks...))
}

// OpenCluster returns a cluster of unknown size, as live producers write it.
func OpenCluster(ms int64, blocks ...[]byte) []byte {
	return element(0x1F43B675, unknownSize, append(Uint(0xE7, uint64(ms)), slices.Concat(blocks...)...))
}

// Block returns a SimpleBlock with one frame.
func Block(track, relativeMs int, key bool, data []byte) []byte {
	head := []byte{0x80 | byte(track), byte(relativeMs >> 8), byte(relativeMs), 0}
	if key {
		head[3] = 0x80
	}
	return Element(0xA3, head, data)
}

// Fragment returns a cluster of frames on track 1 that are 40 ms apart and begin with a key frame.
// Each is an H.264 NAL unit, at least 5 bytes with its length, filled with noise that depends on ms.
func Fragment(ms int64, frames, frameBytes int) []byte {
	var seed [32]byte
	binary.BigEndian.PutUint64(seed[:], uint64(ms))
	noise, data, blocks := rand.NewChaCha8(seed), make([]byte, max(frameBytes, 5)), make([][]byte, frames)
	for i := range blocks {
		_, _ = noise.Read(data) // never fails
		binary.BigEndian.PutUint32(data, uint32(len(data)-4))
		if data[4] = 0x41; i == 0 {
			data[4] = 0x65
		}
		blocks[i] = Block(1, 40*i, i == 0, data)
	}
	return Cluster(ms, blocks...)
}

// Tags returns a Tags element with one tag.
func Tags(name, value string) []byte {
	return Element(0x1254C367, Element(0x7373, Element(0x67C8, Element(0x45A3, []byte(name)), Element(0x4487, []byte(value)))))
}
