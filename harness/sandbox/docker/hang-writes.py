"""Blocks all writes to the files under a directory while this process runs. Reads are not affected.

The kernel serializes writes to a file. For each file, this starts a write from a userfaultfd page
whose fault is never resolved. Every write of the server then blocks in the kernel, as on a hung
disk. When this process is killed, nothing has been written.
"""
import ctypes, fcntl, mmap, os, platform, struct, sys, threading

USERFAULTFD = {'x86_64': 323, 'aarch64': 282}[platform.machine()]
UFFDIO_API, UFFDIO_REGISTER, MISSING = 0xC018AA3F, 0xC020AA00, 1
PAGE = mmap.PAGESIZE

libc = ctypes.CDLL(None, use_errno=True)
faults = libc.syscall(USERFAULTFD, 0)
if faults < 0:
    sys.exit(f'userfaultfd is not available ({os.strerror(ctypes.get_errno())}); it needs Linux, and an engine that runs as root')
fcntl.ioctl(faults, UFFDIO_API, bytearray(struct.pack('QQQ', 0xAA, 0, 0)))

paths = [os.path.join(folder, name) for folder, _, names in os.walk(sys.argv[1]) for name in names]
memory = mmap.mmap(-1, PAGE)
page = ctypes.addressof(ctypes.c_char.from_buffer(memory))
fcntl.ioctl(faults, UFFDIO_REGISTER, bytearray(struct.pack('QQQQ', page, PAGE, MISSING, 0)))
for path in paths:
    file = os.open(path, os.O_WRONLY)
    threading.Thread(target=libc.pwrite, args=(file, ctypes.c_void_p(page), 1, ctypes.c_long(0))).start()
