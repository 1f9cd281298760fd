import Accounting
import Glibc

/// The resident memory of this process.
///
/// The figure of the cgroup would not do: it includes the page cache of the store's files, which fills any limit, and other
/// processes, which this one cannot make smaller.
final class ProcessMemory: MemoryGauge {
    private typealias Control =
        @convention(c) (
            UnsafePointer<CChar>, UnsafeMutableRawPointer?, UnsafeMutablePointer<Int>?, UnsafeMutableRawPointer?, Int
        ) -> CInt

    let limitBytes: Int
    /// Stays open, so that it can be read when the process has run out of descriptors.
    private let file: CInt = open("/proc/self/statm", O_RDONLY | O_CLOEXEC)
    /// jemalloc's `mallctl`; nil in a program with another allocator.
    private let control: Control? = dlsym(nil, "mallctl").map { unsafeBitCast($0, to: Control.self) }

    init(limitBytes: Int) { self.limitBytes = limitBytes }

    deinit { if file >= 0 { close(file) } }

    func usedBytes() -> Int {
        var text = [UInt8](repeating: 0, count: 128)
        let count = pread(file, &text, text.count, 0)
        let pages = text.prefix(max(0, count)).split(separator: UInt8(ascii: " ")).dropFirst().first
        return (pages.flatMap { Int(String(decoding: $0, as: UTF8.self)) } ?? 0) * sysconf(CInt(_SC_PAGESIZE))
    }

    func releaseUnused() {
        // 4096 is MALLCTL_ARENAS_ALL.
        _ = control?("arena.4096.purge", nil, nil, nil, 0)
    }
}
