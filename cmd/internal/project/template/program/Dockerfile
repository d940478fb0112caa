# One image holds your program, the ebb command and your files, but no secrets. deploy/compose/deploy builds it.

# If handlers/go.mod refers to a clone of Ebb, `--build-context ebb-clone=DIR` replaces this stage.
FROM scratch AS ebb-clone

FROM golang:1.27.5 AS build
ENV CGO_ENABLED=0
WORKDIR /src
COPY handlers .
RUN --mount=from=ebb-clone,target=/ebb \
    --mount=type=cache,target=/go/pkg/mod \
    --mount=type=cache,target=/root/.cache/go-build \
    set -e; \
    if [ -f /ebb/go.mod ]; then go mod edit -replace github.com/ebbline/ebb=/ebb; fi; \
    if [ ! -f go.sum ]; then export GOFLAGS=-mod=mod; fi; \
    go build -trimpath -ldflags '-s -w' -o /out/ebb github.com/ebbline/ebb/cmd/ebb; \
    if ls ./*.go >/dev/null 2>&1; then go build -trimpath -ldflags '-s -w' -o /out/program .; else ln -s ebb /out/program; fi

FROM gcr.io/distroless/static-debian12:nonroot
COPY --from=build /out /usr/local/bin
WORKDIR /etc/ebb
COPY --chown=65532:65532 sources sources
COPY --chown=65532:65532 consumers consumers
USER 65532:65532
# GOGC trades memory for processor time, as the ebb command does by itself.
ENV EBB_HTTP=0.0.0.0:8080 EBB_OPS=0.0.0.0:8081 GOGC=400
# Until the project has a Go handler, the program is the ebb command. Your own program ignores the arguments.
CMD ["program", "run", "all"]
