# docker build -t runnel .
#
# GO_IMAGE is an image with Go and a shell. Nothing but the Go module proxy is asked for anything.
ARG GO_IMAGE=golang:1.27
FROM ${GO_IMAGE} AS build
ARG GOPROXY
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION
RUN CGO_ENABLED=0 go build -buildvcs=false -trimpath -tags grpcnotrace -ldflags "-s -w ${VERSION:+-X main.version=$VERSION}" -o /out/runnel ./cmd/runnel && mkdir -p /out/own

FROM scratch
COPY --from=build /out/runnel /runnel
# A volume gets the owner that its directory has here.
COPY --from=build --chown=10001:10001 /out/own /var/lib/runnel
COPY --from=build --chown=10001:10001 /out/own /etc/runnel/certs
COPY --from=build --chown=10001:10001 /out/own /etc/runnel/authorities
COPY --from=build --chown=10001:10001 /out/own /var/lib/delivery
COPY --from=build --chown=10001:10001 /out/own /tmp
USER 10001:10001
ENV RUNNEL_DATA_DIR=/var/lib/runnel
VOLUME /var/lib/runnel
# The AWS protocol, gRPC, health and metrics, other nodes.
EXPOSE 4567 7070 7071 7072
HEALTHCHECK --interval=10s --timeout=6s --start-period=30s CMD ["/runnel", "health"]
ENTRYPOINT ["/runnel"]
CMD ["server"]
