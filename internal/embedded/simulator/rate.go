package simulator

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/parse/timetext"
)

// Rate is a probability in parts per ten thousand. Its text form is a decimal from "0" to "1" with
// at most four decimal places.
type Rate int

const always Rate = 10_000

// ParseRate parses the text form of a Rate.
func ParseRate(text string) (Rate, error) {
	whole, frac, _ := strings.Cut(text, ".")
	bad := fmt.Errorf("invalid rate %q: expected a decimal from 0 to 1 with at most 4 places, such as 0.30", text)
	if (whole != "0" && whole != "1") || len(frac) > 4 || strings.HasSuffix(text, ".") {
		return 0, bad
	}
	r := Rate(whole[0]-'0') * always
	unit := always
	for _, c := range frac {
		if c < '0' || c > '9' {
			return 0, bad
		}
		unit /= 10
		r += Rate(c-'0') * unit
	}
	if r > always {
		return 0, bad
	}
	return r, nil
}

// String returns the decimal without trailing zeros.
func (r Rate) String() string {
	text := fmt.Sprintf("%d.%04d", r/always, r%always)
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}

// MarshalText implements [encoding.TextMarshaler].
func (r Rate) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (r *Rate) UnmarshalText(text []byte) (err error) {
	*r, err = ParseRate(string(text))
	return err
}

// UnmarshalJSON accepts a string or a number. Numbers are parsed exactly, from their digits.
func (r *Rate) UnmarshalJSON(data []byte) error {
	var text string
	if err := json.Unmarshal(data, &text); err != nil {
		text = string(data)
	}
	return r.UnmarshalText([]byte(text))
}

// sample returns true with probability r. The result is determined by seed and parts, so a run is
// reproducible regardless of the order in which calls arrive.
func (r Rate) sample(seed uint64, parts ...string) bool {
	return r > 0 && Rate(draw(seed, parts...)%uint64(always)) < r
}

// draw hashes seed and parts using FNV-1a followed by an avalanche finalizer.
func draw(seed uint64, parts ...string) uint64 {
	const offset, prime = 14695981039346656037, 1099511628211
	h := uint64(offset) ^ seed
	for _, p := range parts {
		for i := range len(p) {
			h = (h ^ uint64(p[i])) * prime
		}
		h = (h ^ 0xff) * prime
	}
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}

// Duration is a [time.Duration] that encodes to JSON as a string such as "250ms".
type Duration time.Duration

// MarshalText implements [encoding.TextMarshaler].
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (d *Duration) UnmarshalText(text []byte) error {
	v, err := timetext.ParseDuration(string(text))
	if err != nil {
		return fmt.Errorf("invalid duration %q: expected a value with a unit, such as 250ms", text)
	}
	if v < 0 {
		return fmt.Errorf("invalid duration %q: expected a non-negative value, such as 250ms", text)
	}
	*d = Duration(v)
	return nil
}
