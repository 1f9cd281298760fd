"""The MinIO recipe of docs/guides/webhooks.md. Arguments: a Python with aws-lambda-powertools, and the MinIO server."""

import by_hand  # noqa: F401

# isort: split
import atexit
import contextlib
import json
import os
import subprocess
import sys

import boto3
import free_ports
import harness
from botocore.config import Config
from harness import A, equal, part, until
from source_scene import start_node, use_libraries

use_libraries(sys.argv[1])
from aws_lambda_powertools.utilities.parser.models import (
    S3EventNotificationEventBridgeModel,
)

node, tenant = start_node(serviceEvents=[{"account": A, "sources": ["aws.s3"]}])
source = tenant.create("minio", "--kind", "s3")
inbox = tenant.inbox("uploads", {"source": ["aws.s3"], "detail": {"object": {"key": [{"prefix": "uploads/"}]}}})
address = f"127.0.0.1:{free_ports.reserve()}"
variables = {
    "PATH": os.environ["PATH"], "HOME": harness.WORK, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off",
    "MINIO_ROOT_USER": "tester", "MINIO_ROOT_PASSWORD": "a-test-password",
    "MINIO_NOTIFY_WEBHOOK_ENABLE_BUSBAR": "on",
    "MINIO_NOTIFY_WEBHOOK_ENDPOINT_BUSBAR": source["Url"],
    "MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_BUSBAR": source["Secret"],
    "MINIO_NOTIFY_WEBHOOK_QUEUE_DIR_BUSBAR": f"{harness.WORK}/minio-events",
}
minio = subprocess.Popen([sys.argv[2], "server", "--quiet", "--address", address, f"{harness.WORK}/minio"], env=variables)
atexit.register(minio.kill)


def is_ready():
    with contextlib.suppress(OSError):
        return harness.page("/minio/health/cluster", f"http://{address}")[0] == 200
    return False


def expect(detail_type, reason=None):
    """The detail of the next event, as a Lambda handler parses it."""
    event = S3EventNotificationEventBridgeModel.model_validate(tenant.receive(inbox))
    equal((event.detail_type, event.detail.reason, event.detail.object.key), (detail_type, reason, place["Key"]))
    equal((event.account, event.resources, event.detail.bucket.name), (A, ["arn:aws:s3:::photos"], "photos"))
    return event.detail


until("MinIO serves", is_ready, 90)
s3 = boto3.Session("tester", "a-test-password", region_name=harness.REGION).client(
    "s3", endpoint_url=f"http://{address}", config=Config(request_checksum_calculation="when_required"),
)
s3.create_bucket(Bucket="photos")
names = ["s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:ObjectAccessed:*"]
queues = [{"QueueArn": "arn:minio:sqs::BUSBAR:webhook", "Events": names}]
s3.put_bucket_notification_configuration(Bucket="photos", NotificationConfiguration={"QueueConfigurations": queues})
place = {"Bucket": "photos", "Key": "uploads/a b+ü.txt"}

part("uploads")
s3.put_object(Bucket="photos", Key="other", Body=b"x")
for body in (b"hello", b""):
    etag = s3.put_object(**place, Body=body)["ETag"]
    found = expect("Object Created", "PutObject").object
    equal((found.size, f'"{found.etag}"'), (len(body), etag))
s3.head_object(**place)
s3.copy_object(**place, CopySource="photos/other")
expect("Object Created", "CopyObject")

part("a multipart upload makes one event, and an aborted one none")
s3.abort_multipart_upload(**place, UploadId=s3.create_multipart_upload(**place)["UploadId"])
upload = {**place, "UploadId": s3.create_multipart_upload(**place)["UploadId"]}
parts = [{"PartNumber": n, "ETag": s3.upload_part(**upload, PartNumber=n, Body=bytes(5 << 20))["ETag"]} for n in (1, 2)]
s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
equal(expect("Object Created", "CompleteMultipartUpload").object.size, 10 << 20)

part("tags create no object")
s3.put_object_tagging(**place, Tagging={"TagSet": [{"Key": "k", "Value": "v"}]})
expect("Object Tags Added")
s3.delete_object_tagging(**place)
expect("Object Tags Deleted")

part("deletions")
s3.delete_object(**place)
equal(expect("Object Deleted", "DeleteObject").deletion_type, "Permanently Deleted")
s3.put_bucket_versioning(Bucket="photos", VersioningConfiguration={"Status": "Enabled"})
version = s3.put_object(**place, Body=b"x")["VersionId"]
equal(expect("Object Created", "PutObject").object.version_id, version)
s3.delete_object(**place)
equal(expect("Object Deleted", "DeleteObject").deletion_type, "Delete Marker Created")
harness.expect_nothing(tenant.sqs, inbox, 2)
equal(json.loads(tenant.source("show", "minio", "--json"))["Refusals"], [])
