package main

import (
	"go/parser"
	"go/token"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCheckFile(t *testing.T) {
	for statement, want := range map[string][]string{
		"if s.state = state; ok {}":              {changeInHeader},
		"if ok {} else if n++; n > 1 {}":         {changeInHeader},
		"switch s.advance(); s.state {}":         {changeInHeader},
		"if a, b = x, y; ok {}":                  {changeInHeader, parallelAssignment},
		"a, b := x, y":                           {parallelAssignment},
		"if err != nil || n == 0 {}":             {combinedError},
		"if done || err != nil || n == 0 {}":     {combinedError},
		"if err := save(); err != nil {}":        nil,
		"if err != nil && ctx.Err() == nil {}":   nil,
		"value, ok = values[key]":                nil,
		"s[i], s[j] = s[j], s[i]":                nil,
		"for i, j := 0, n; ; i, j = i+1, j-1 {}": nil,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() {"+statement+"}", 0)
		require.NoError(t, err)
		var got []string
		for _, f := range checkFile(file) {
			got = append(got, f.message)
		}
		require.Equal(t, want, got, statement)
	}
}
