# The image of the travel agency. Build the program first, because its module refers to your clone of Ebb:
#
#   CGO_ENABLED=0 GOOS=linux go build -o bin/agency .
#
# Ebb's image provides certificates, a user without privileges and the health check `ebb admin ready`.
ARG EBB_IMAGE=ebb:local
FROM ${EBB_IMAGE}
COPY --chmod=755 bin/agency /usr/local/bin/agency
ENTRYPOINT ["/usr/local/bin/agency"]
