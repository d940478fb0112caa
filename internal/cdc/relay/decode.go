package relay

import (
	"encoding/binary"
	"errors"
)

// Inserts are decoded here because the client library copies values byte by byte and does not check
// lengths. All other messages are rare and are left to the library.

// cell is a column value and its kind, as defined by the protocol. The data is owned by the row.
type cell struct {
	kind byte
	data []byte
}

// Cell kinds.
const (
	cellNull   = 'n'
	cellToast  = 'u' // unchanged and not sent; never in an insert
	cellText   = 't'
	cellBinary = 'b'
)

var errShortInsert = errors.New("truncated insert message")

// insertMessage is the type byte of an insert message.
const insertMessage = 'I'

// decodeInsert decodes an insert message without its type byte. The cells are appended to row and
// point into src.
func decodeInsert(src []byte, row []cell) (relation uint32, _ []cell, err error) {
	// The header is the relation ID, 'N' and the column count.
	if len(src) < 7 || src[4] != 'N' {
		return 0, nil, errShortInsert
	}
	relation = binary.BigEndian.Uint32(src)
	columns := int(binary.BigEndian.Uint16(src[5:]))
	src = src[7:]
	for range columns {
		if len(src) < 1 {
			return 0, nil, errShortInsert
		}
		c := cell{kind: src[0]}
		src = src[1:]
		if c.kind == cellBinary || c.kind == cellText {
			if len(src) < 4 {
				return 0, nil, errShortInsert
			}
			n := binary.BigEndian.Uint32(src)
			src = src[4:]
			if uint64(n) > uint64(len(src)) {
				return 0, nil, errShortInsert
			}
			// Limit the capacity, so that an append cannot overwrite the next value.
			c.data = src[:n:n]
			src = src[n:]
		}
		row = append(row, c)
	}
	if len(src) != 0 {
		return 0, nil, errors.New("trailing data in insert message")
	}
	return relation, row, nil
}
