"""The registry from which the worker hosts pull, in place of every real one.

It makes each image on demand, from the list that pod-images.ts writes. An image is a few KB of
links to the programs that all containers mount, so a pull costs almost nothing.
"""
import hashlib
import io
import json
import re
import tarfile
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

OCI = "application/vnd.oci.image"
MANIFEST = f"{OCI}.manifest.v1+json"
blobs = {}

with tarfile.open("/opt/kubernetes/pod.tar") as pod:
    BUSYBOX = pod.extractfile("layer.tar").read()


class Registry(BaseHTTPRequestHandler):
    def do_GET(self):
        asked = re.match(r"/v2/(.+)/(?:manifests|blobs)/([^?]+)", self.path)
        if not asked:
            return self.respond(404)
        repository, tag = asked.groups()
        if tag in blobs:
            return self.respond(200, body=blobs[tag])
        with open("/shared/images.json") as file:
            images = json.load(file)
        named = [each for each in images if repository in each["repositories"]]
        for image in named:
            if image.get("tag", tag) == tag and not tag.startswith("sha256:"):
                return self.respond(200, body=build_manifest(image))
        known = sorted(f"{each['repositories'][0]}:{each.get('tag', '*')}" for each in named or images)
        reason = f"the sandbox has no image {repository}:{tag}, only {', '.join(known)}"
        with open("/shared/missing-images", "a") as file:
            print(reason, file=file)
        # Respond with 403, because containerd hides the reason phrase of a 404.
        self.respond(403, reason)

    do_HEAD = do_GET

    def respond(self, status, reason=None, body=b""):
        self.send_response(status, reason)
        self.send_header("Content-Type", MANIFEST)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Docker-Content-Digest", compute_digest(body))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)


def build_manifest(image):
    contents = [BUSYBOX] * image["hasBusybox"] + [build_layer(image)]
    layers = [store(each, f"{OCI}.layer.v1.tar") for each in contents]
    config = {
        "architecture": "amd64",
        "os": "linux",
        "config": image["config"],
        "rootfs": {"type": "layers", "diff_ids": [each["digest"] for each in layers]},
    }
    manifest = {
        "schemaVersion": 2,
        "mediaType": MANIFEST,
        "config": store(json.dumps(config).encode(), f"{OCI}.config.v1+json"),
        "layers": layers,
    }
    return blobs[store(json.dumps(manifest).encode(), MANIFEST)["digest"]]


def build_layer(image):
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        for path in image["writable"]:
            tar.addfile(build_entry(path, type=tarfile.DIRTYPE, mode=0o1777))
        for path, target in {"/etc/localtime": "/usr/share/zoneinfo/UTC", **image["links"]}.items():
            tar.addfile(build_entry(path, type=tarfile.SYMTYPE, linkname=target))
        for path, text in image["files"].items():
            content = text.encode()
            tar.addfile(build_entry(path, size=len(content)), io.BytesIO(content))
    return layer.getvalue()


def build_entry(path, **fields):
    entry = tarfile.TarInfo(path.lstrip("/"))
    for name, value in fields.items():
        setattr(entry, name, value)
    return entry


def store(content, media_type):
    blobs[compute_digest(content)] = content
    return {"mediaType": media_type, "digest": compute_digest(content), "size": len(content)}


def compute_digest(content):
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


ThreadingHTTPServer(("", 5000), Registry).serve_forever()
