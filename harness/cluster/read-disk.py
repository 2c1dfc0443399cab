"""Reads a node's BoltDB file while its server runs. `replicas.decide.ts` has the requests and responses.

The only maintained library is in Go. `page.go` and `meta.go` of go.etcd.io/bbolt describe the
format; it has been version 2 since 2014.

BoltDB is copy-on-write: pages are reused only after a later transaction has committed. So a read
is consistent if the meta pages are unchanged afterwards.
"""
import base64, hashlib, json, mmap, os, struct, sys, time, zlib

MAGIC = 0xED0CDAED
BRANCH, LEAF = 1, 2
PAGE_HEADER = struct.Struct('<QHHI')  # id, type, elements, further pages
BRANCH_ELEMENT = struct.Struct('<IIQ')  # offset and length of the key, page
LEAF_ELEMENT = struct.Struct('<4xIII')  # offset and length of the key, length of the value
META = struct.Struct('<16xI12xQ24xQ')  # magic, root page, transaction

# The average number of entries per checksum. All nodes split their data at the same keys.
ENTRIES_PER_PART = 256
# Sorts after every key, because keys are decoded as Latin-1.
END = '\u0100'
# A longer scan is continued in another request, so that one timeout fits files of any size.
LONGEST_SCAN_SECONDS = 20
# A response with values ends after this many bytes.
LARGEST_BATCH = 4_000_000


class Bolt:
    """A read-only view of the newest transaction in a BoltDB file."""

    def __init__(self, path):
        self.file = os.open(path, os.O_RDONLY)
        (self.page_size,) = struct.unpack('<I', os.pread(self.file, 4, 24))
        self.metas = self.read_metas()
        valid = [meta for meta in self.metas if meta[0] == MAGIC]
        if not valid:
            raise ValueError('it is not a BoltDB file')
        _, self.root, _ = max(valid, key=lambda meta: meta[2])
        # Map the file after reading the meta pages, so that it includes all pages they refer to.
        self.data = mmap.mmap(self.file, 0, prot=mmap.PROT_READ)

    def read_metas(self):
        return [META.unpack(os.pread(self.file, META.size, at)) for at in (0, self.page_size)]

    def is_unchanged(self):
        return self.read_metas() == self.metas

    def page(self, number):
        start = number * self.page_size
        own, _, _, further = PAGE_HEADER.unpack_from(self.data, start)
        end = start + (1 + further) * self.page_size
        if own != number or end > len(self.data):
            raise ValueError(f'page {number} is corrupt')
        return self.data[start:end]

    def bucket(self, name):
        """Returns the root page of a bucket. A small bucket has it inline, after its header."""
        value = dict(self.entries(self.page(self.root)))[name]
        (root,) = struct.unpack_from('<Q', value)
        return self.page(root) if root else value[16:]

    def leaves(self, page, after):
        _, kind, count, _ = PAGE_HEADER.unpack_from(page)
        if kind == LEAF:
            yield page, count
            return
        if kind != BRANCH:
            raise ValueError(f'a page has the unknown type {kind}')
        children = []
        for at in range(16, 16 + 16 * count, 16):
            offset, length, child = BRANCH_ELEMENT.unpack_from(page, at)
            if page[at + offset : at + offset + length] <= after:
                children.clear()  # the earlier children have only smaller keys
            children.append(child)
        for child in children:
            yield from self.leaves(self.page(child), after)

    def entries(self, root, after=b''):
        """Yields the keys greater than `after` with their values, in order."""
        last = b''
        for page, count in self.leaves(root, after):
            at = 16
            for offset, key_length, length in LEAF_ELEMENT.iter_unpack(page[16 : 16 + 16 * count]):
                start = at + offset
                middle = start + key_length
                key = page[start:middle]
                if key <= last:
                    raise ValueError('its keys are out of order')
                if key > after:
                    yield key, page[middle : middle + length]
                last = key
                at += 16


def read_position(bolt):
    """Yields the node's position in the Raft log, as hex-encoded protobuf."""
    yield dict(bolt.entries(bolt.bucket(b'config'))).get(b'latest_indexes', b'').hex()


def sum_parts(bolt, after):
    deadline = time.monotonic() + LONGEST_SCAN_SECONDS
    digest, count = new_sum(), 0
    for key, value in bolt.entries(bolt.bucket(b'data'), after.encode('latin-1')):
        digest.update(b'%d %d %b%b' % (len(key), len(value), key, value))
        count += 1
        if zlib.crc32(key) % ENTRIES_PER_PART == 0:
            last = key.decode('latin-1')
            yield {'after': after, 'last': last, 'entries': count, 'sum': digest.hexdigest()}
            if time.monotonic() > deadline:
                return
            after, digest, count = last, new_sum(), 0
    yield {'after': after, 'last': END, 'entries': count, 'sum': digest.hexdigest()}


def new_sum():
    """SHA-1 is twice as fast as SHA-256, and collision attacks are no concern here."""
    return hashlib.sha1(usedforsecurity=False)


def scan(bolt, after, last):
    for key, value in bolt.entries(bolt.bucket(b'data'), after.encode('latin-1')):
        name = key.decode('latin-1')
        if name > last:
            return
        yield name, value


def list_entries(bolt, ranges):
    for each in ranges:
        found = scan(bolt, each['after'], each['last'])
        yield [[name, hashlib.sha256(value).hexdigest()] for name, value in found]


def while_unchanged(bolt, items):
    """Yields the items until the server commits another transaction."""
    try:
        for item in items:
            if not bolt.is_unchanged():
                return
            yield item
    except Exception:
        if bolt.is_unchanged():
            raise


def read_values(path, ranges):
    """Returns the entries of these ranges with their values. After a commit, the scan resumes."""
    found, size = [], 0
    bolt = Bolt(path)
    for each in ranges:
        after = each['after']
        while True:
            for name, value in while_unchanged(bolt, scan(bolt, after, each['last'])):
                found.append([name, base64.b64encode(value).decode()])
                after, size = name, size + len(name) + len(value)
                if size > LARGEST_BATCH:
                    return {'items': found, 'isCut': True}
            if bolt.is_unchanged():
                break
            os.close(bolt.file)
            bolt = Bolt(path)
    return {'items': found}


def main():
    request = json.load(sys.stdin)
    if 'values' in request:
        return print(json.dumps(read_values(sys.argv[1], request['values'])))
    bolt = Bolt(sys.argv[1])
    position = next(while_unchanged(bolt, read_position(bolt)), None)
    items = []
    if 'after' in request:
        items = sum_parts(bolt, request['after'])
    if 'ranges' in request:
        items = list_entries(bolt, request['ranges'])
    print(json.dumps({'position': position, 'items': list(while_unchanged(bolt, items))}))


main()
