# All services share one image. The subcommand selects the service.
# The build stage cross-compiles, so an image for another architecture needs no emulation.
FROM --platform=$BUILDPLATFORM golang:1.27.5 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN --mount=type=cache,target=/go/pkg/mod go mod download
COPY . .
ARG TARGETARCH
ENV GOARCH=${TARGETARCH}
ARG VERSION=
# The name under which the image is published. Only the release workflow sets it.
ARG RELEASE_IMAGE=
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    CGO_ENABLED=0 go build -trimpath -ldflags "-s -w -X main.release=${VERSION} -X main.releaseImage=${RELEASE_IMAGE}" \
      -o /out/ebb ./cmd/ebb \
 && deploy/release/licenses /out/THIRD_PARTY_LICENSES.txt \
 && mkdir -p /out/data

# The secret generator for deploy/compose/secure.yml.
FROM build AS build-secure
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    CGO_ENABLED=0 go build -trimpath -ldflags "-s -w" -o /out/secure ./deploy/compose/secure

FROM gcr.io/distroless/static-debian12:nonroot AS secure
COPY --from=build-secure /out/secure /usr/local/bin/secure
ENTRYPOINT ["/usr/local/bin/secure"]

# The sample's Go handler. The ebb binary provides its health check.
FROM build AS build-inventory
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    CGO_ENABLED=0 go build -trimpath -ldflags "-s -w" -o /out/inventory ./consumers/inventory/cmd/inventory

FROM gcr.io/distroless/static-debian12:nonroot AS inventory
COPY --from=build-inventory /out/ebb /out/inventory /usr/local/bin/
USER 65532:65532
ENTRYPOINT ["/usr/local/bin/inventory"]

# The Go handler of examples/compose.yml. The ebb binary provides its health check.
FROM build AS build-ledger
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    CGO_ENABLED=0 go build -C examples -trimpath -ldflags "-s -w" -o /out/ledger ./ledger

FROM gcr.io/distroless/static-debian12:nonroot AS ledger
COPY --from=build-ledger /out/ebb /out/ledger /usr/local/bin/
ENTRYPOINT ["/usr/local/bin/ledger"]

FROM gcr.io/distroless/static-debian12:nonroot
COPY --from=build /out/ebb /usr/local/bin/ebb
COPY --from=build /src/LICENSE /out/THIRD_PARTY_LICENSES.txt /usr/share/doc/ebb/
# The only writable directory. It holds the simulator's ledger.
COPY --from=build --chown=65532:65532 /out/data /var/lib/ebb
# Source files are mounted at sources, destination files at consumers and secret files below
# secrets, so relative paths resolve as they do in a checkout.
WORKDIR /etc/ebb
USER 65532:65532
ENTRYPOINT ["/usr/local/bin/ebb"]
