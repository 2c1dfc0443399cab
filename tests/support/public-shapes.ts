import type { ImageName } from '../../harness/lib/packages/recipe.ts'

/**
 * Dockerfile lines that make our own images like the public ones, for hosts without a registry.
 * Paths, users, capabilities and missing tools are those of the public Dockerfiles.
 */
export const SHAPES = {
  // CAP_IPC_LOCK has the number 14.
  vault: `RUN python3 -c "import os, struct; os.setxattr('/usr/bin/vault', 'security.capability', struct.pack('<5I', 0x2000001, 1 << 14, 0, 0, 0))"
RUN install -d -o nobody /vault/file /vault/logs && rm -r /usr/bin/bash /usr/bin/python3* /usr/bin/curl
VOLUME ["/vault/file", "/vault/logs"]
USER nobody`,
  // In Alpine, /bin is a folder of its own.
  openbao: `RUN install -d -o nobody /openbao/file && rm -r /usr/bin/bash /usr/bin/python3* /usr/bin/curl
RUN /usr/bin/rm /bin && /usr/bin/mkdir /bin && /usr/bin/ln -s /usr/bin/dash /bin/sh
VOLUME /openbao/file
USER nobody`,
  awskms: `RUN chmod 644 /openbao-plugin-kms-aws
FROM scratch
COPY --from=own /openbao-plugin-kms-aws /`,
  localstack: `VOLUME /var/lib/localstack
HEALTHCHECK --interval=1s CMD false
ENTRYPOINT ["sh", "-c", "echo WARNING; exec python3 -m localstack.runtime.main"]`,
  k6: `RUN useradd --uid 12345 --create-home k6 && rm -r /usr/bin/bash /usr/bin/python3* /usr/bin/curl
USER 12345
WORKDIR /home/k6
ENTRYPOINT ["k6"]`,
  toxiproxy: `FROM scratch
COPY --from=own /toxiproxy /
ENV LOG_LEVEL=info
ENTRYPOINT ["/toxiproxy"]
CMD ["-host=0.0.0.0"]`,
} satisfies Partial<Record<ImageName, string>>
