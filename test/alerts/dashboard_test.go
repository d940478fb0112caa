//go:build prometheus

package alerts

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

var label = regexp.MustCompile(`{{(\w+)}}`)

// dashboard checks that, while orders are being created, every dashboard query returns data with
// the labels used in its legend.
func (s *stack) dashboard() {
	s.t.Helper()
	text, err := os.ReadFile("../../deploy/grafana/dashboards/ebb.json")
	require.NoError(s.t, err)
	var board struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr, LegendFormat string }
		}
	}
	require.NoError(s.t, json.Unmarshal(text, &board))
	defer s.ebb("ebb destination resume paused --reason TEXT")
	for _, panel := range board.Panels {
		for _, target := range panel.Targets {
			if strings.Contains(target.Expr, "ebb_findings") { // not earlier, because no order finishes during the pause
				s.ebb("ebb destination pause paused --reason TEXT")
			}
			var found []sample
			testkit.Eventually(s.t, func() (bool, string) {
				found = s.prometheus.query(target.Expr)
				if len(found) == 0 {
					s.order("kim")
				}
				return len(found) > 0, fmt.Sprintf("%s %s returned no data", panel.Title, target.Expr)
			})
			for _, name := range label.FindAllStringSubmatch(target.LegendFormat, -1) {
				require.Contains(s.t, found[0].Metric, name[1], panel.Title)
			}
		}
	}
}
