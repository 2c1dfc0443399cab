ARG BASE=base
FROM ${BASE}
ENV PYTHONPATH=/opt/localstack
COPY site/ /opt/localstack/
COPY load.py sitecustomize.py /opt/localstack/
# The index of services saves time at each start too.
RUN mkdir -p /var/lib/localstack /usr/lib/localstack \
 && python3 -m localstack.aws.spec && python3 -m load
ENTRYPOINT ["python3", "-m", "localstack.runtime.main"]
