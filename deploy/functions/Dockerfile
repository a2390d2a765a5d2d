# Runnel with Python, Node.js and their AWS SDKs, for uploaded functions. Uploads still need --function-uploads.
#
#   docker build -t runnel . && docker build -t runnel:functions deploy/functions
ARG RUNNEL_IMAGE=runnel
ARG PYTHON_IMAGE=python:3.13-slim
ARG NODE_IMAGE=node:22-slim

FROM ${RUNNEL_IMAGE} AS server
FROM ${NODE_IMAGE} AS nodejs
COPY --from=server /runnel /runnel
# This image has no Python, so the command installs only the JavaScript SDKs.
RUN /runnel function install-sdk

FROM ${PYTHON_IMAGE}
ARG PYTHON_PACKAGES=boto3
COPY --from=nodejs /usr/local/bin/node /usr/local/bin/node
COPY --from=nodejs /usr/local/share/runnel-sdk /usr/local/share/runnel-sdk
# Functions cannot write bytecode, so the standard library is compiled here.
RUN pip install --no-cache-dir $PYTHON_PACKAGES && node --version && \
	python3 -m compileall -q -x site-packages /usr/local/lib/python3.* && \
	install -d -o 10001 -g 10001 /var/lib/runnel /var/lib/delivery /etc/runnel/certs /etc/runnel/authorities
COPY --from=server /runnel /runnel
# Names for "runnel install", such as duckdb.
ARG PROGRAMS=
RUN for program in $PROGRAMS; do PIP_NO_CACHE_DIR=1 /runnel install "$program" || exit; done
USER 10001:10001
ENV RUNNEL_DATA_DIR=/var/lib/runnel
VOLUME /var/lib/runnel
EXPOSE 4567 7070 7071 7072
HEALTHCHECK --interval=10s --timeout=6s --start-period=30s CMD ["/runnel", "health"]
ENTRYPOINT ["/runnel"]
CMD ["server"]
