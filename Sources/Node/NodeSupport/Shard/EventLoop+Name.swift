import Glibc
import NIOCore

extension EventLoop {
    /// Names the loop's thread for `top -H` and profilers, in at most 15 bytes. Without `/proc`, the name stays as it is.
    package func nameThread(_ name: String) {
        execute {
            let file = open("/proc/thread-self/comm", O_WRONLY | O_CLOEXEC)
            guard file >= 0 else { return }
            _ = write(file, name, name.utf8.count)
            Glibc.close(file)
        }
    }
}
