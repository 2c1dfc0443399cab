"""Loads what a stack uses of LocalStack. Its byte code stays in the image, which halves the start."""

# Requests load these.
import moto.iam.access_control, moto.route53.responses, moto.s3.models
import moto.secretsmanager.urls, moto.sts.urls

# The hooks of the start load these.
import localstack.aws.handlers.response, localstack.aws.patches, localstack.dev.debugger.plugins
import localstack.dns.plugins, localstack.dns.server, localstack.http.resources.swagger.plugins
import localstack.plugins, localstack.runtime.analytics, localstack.runtime.main
import localstack.runtime.patches, localstack.services.lambda_.plugins, psutil

from localstack.runtime.current import initialize_runtime
from localstack.services.plugins import SERVICE_PLUGINS

components = initialize_runtime().components
assert components.gateway and components.runtime_server
for name in 'kms', 's3', 'secretsmanager', 'sts', 'route53':
    assert SERVICE_PLUGINS.get_service(name), f'{name} does not load'
