package main

import (
	"context"
	"path/filepath"
)

// oneProgram measures a program that runs Ebb with the sample's handler inside, on Apache Kafka.
func oneProgram(ctx context.Context, b *bench) error {
	_, err := measureVersions(ctx, b, func(ctx context.Context, v version) ([]measurement, error) {
		return measureUnderLoad(ctx, b, v, startOneProgram)
	})
	return err
}

// measureUnderLoad starts a program in containers, and measures it at each rate.
func measureUnderLoad(ctx context.Context, b *bench, v version, start starter) (figures []measurement, err error) {
	err = b.withDockerHost(ctx, func(ctx context.Context, h *host) error {
		h.ebb = v
		return runProgram(ctx, h, start, func(p program) error {
			figures, err = observeRates(ctx, b, h, p)
			return err
		})
	})
	return figures, err
}

// oneProgramServices replaces `ebb run all` and the handler's own process.
const oneProgramServices = `services:
  all:
    entrypoint: [/usr/local/bin/program]
    command: !reset []
    environment: { GOGC: 400 } # as in the Dockerfile that ebb init writes
    volumes: ["./program:/usr/local/bin/program:ro"]
  inventory:
    profiles: [separate]
`

func startOneProgram(ctx context.Context, h *host, api string) (program, error) {
	if err := h.ebb.compile(ctx, "./test/oneprogram", filepath.Join(h.dir, "program")); err != nil {
		return nil, err
	}
	if err := h.writeFile("program.yml", []byte(oneProgramServices)); err != nil {
		return nil, err
	}
	// As in a new project. The sample's own events are Avro, so its registry still runs.
	h.env = append(h.env, "EBB_EVENT_FORMAT=json")
	return startComposeWith(ctx, h, api, "deploy/compose/all.yml", "program.yml")
}
