package service

import (
	"testing"

	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
