"""Runs inside LocalStack, which stores a replication rule, but gives no object a status.

As in S3, the rule at the time of the upload decides. The harness copies each pending object.
"""

from typing import Any

from localstack.aws.handlers import run_custom_response_handlers  # type: ignore[import-not-found]

UPLOADS = ("PutObject", "CopyObject", "CompleteMultipartUpload")
rules: dict[str, list[dict[str, Any]]] = {}  # by bucket
statuses: dict[str, str] = {}  # by version ID
destinations: dict[str, list[str]] = {}  # bucket ARNs, by version ID


def covers(rule: dict[str, Any], key: str, encryption: str) -> bool:
    scope = rule.get("Filter") or rule
    prefix = scope.get("And", scope).get("Prefix") or ""
    opt_in = rule.get("SourceSelectionCriteria", {}).get("SseKmsEncryptedObjects", {})
    is_eligible = not encryption.startswith("aws:kms") or opt_in.get("Status") == "Enabled"
    return rule["Status"] == "Enabled" and key.startswith(prefix) and is_eligible


def note_upload(bucket: str, key: str, result: dict[str, Any]) -> None:
    version, source = result["VersionId"], result.get("CopySourceVersionId", "")
    if f"arn:aws:s3:::{bucket}" in destinations.get(source, []):
        statuses.update({source: "COMPLETED", version: "REPLICA"})
        return
    encryption = result.get("ServerSideEncryption") or ""
    matching = [rule for rule in rules.get(bucket, []) if covers(rule, key, encryption)]
    if matching:
        statuses[version] = "PENDING"
        destinations[version] = [rule["Destination"]["Bucket"] for rule in matching]


def track(_chain: Any, context: Any, response: Any) -> None:
    if not context.operation or context.service.service_name != "s3" or context.service_exception:
        return
    operation = context.operation.name
    request, result = context.service_request, context.service_response or {}
    if operation == "PutBucketReplication":
        rules[request["Bucket"]] = request["ReplicationConfiguration"]["Rules"]
    elif operation == "DeleteBucketReplication":
        rules.pop(request["Bucket"], None)
    elif operation in UPLOADS and result.get("VersionId"):
        note_upload(request["Bucket"], request["Key"], result)
    elif operation in ("HeadObject", "GetObject") and result.get("VersionId") in statuses:
        response.headers["x-amz-replication-status"] = statuses[result["VersionId"]]


run_custom_response_handlers.append(track)
