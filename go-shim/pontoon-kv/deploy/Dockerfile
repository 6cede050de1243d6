# The image that kubernetes.yaml names. It has one static binary and no shell. In the repository's root, run:
#   docker build -f go-shim/pontoon-kv/deploy/Dockerfile -t pontoon-kv:0.5.0 .
FROM golang:1.27-trixie AS go

FROM rust:1.100-trixie AS build
COPY --from=go /usr/local/go /usr/local/go
ENV PATH=/usr/local/go/bin:$PATH
WORKDIR /pontoon
COPY . .
RUN make shimlib
RUN go -C go-shim/pontoon-kv build -buildvcs=false -tags netgo,osusergo \
    -ldflags '-linkmode external -extldflags -static' -o ../../target/image/bin/pontoon-kv .
RUN mkdir -p target/image/data

FROM scratch
COPY --from=build /pontoon/target/image/bin /bin
COPY --from=build --chown=1000:1000 /pontoon/target/image/data /data
ENV PATH=/bin
USER 1000:1000
EXPOSE 6379 7001 8001
ENTRYPOINT ["/bin/pontoon-kv"]
