import Foundation
import Glibc
import Logging
import NIOCore
import Synchronization

/// Tells systemd how this process is, as sd_notify(3) describes: when it serves, reloads and stops, and that its event loops
/// turn.
///
/// Each message is a datagram to the socket in `NOTIFY_SOCKET`. Without this variable, nothing happens.
package final class ServiceManager: Sendable {
    /// The one that started this process.
    package static let own = ServiceManager(ProcessInfo.processInfo.environment, process: getpid())

    /// The path of the socket. It begins with a zero byte if the socket has no file.
    private let socketPath: [UInt8]
    /// How often systemd must hear that the process works; nil if systemd does not watch it.
    private let watchdogInterval: Duration?
    private let status = Mutex("")

    /// While the store opens, systemd gets `extension` more time again and again.
    private static let extensionInterval = Duration.seconds(15)
    private static let extensionTime = Duration.seconds(60)
    /// How long a message waits for a service manager that does not read.
    private static let patience = 1

    init(_ environment: [String: String], process: Int32) {
        var path = Array((environment["NOTIFY_SOCKET"] ?? "").utf8)
        if path.first == UInt8(ascii: "@") { path[0] = 0 }
        // Anything else is no socket of this machine.
        let isLocal = path.first == 0 || path.first == UInt8(ascii: "/")
        socketPath = isLocal && path.count < MemoryLayout.size(ofValue: sockaddr_un().sun_path) ? path : []
        let isMeant = environment["WATCHDOG_PID"].map { $0 == "\(process)" } ?? true
        let limit = isMeant ? environment["WATCHDOG_USEC"].flatMap { Int64($0) } : nil
        watchdogInterval = limit.flatMap { $0 > 1 ? .microseconds($0 / 2) : nil }
    }

    /// The process serves. Systemd starts what waits for it, and shows the status.
    package func ready(_ text: String, log: Logger) {
        status.withLock { $0 = text }
        guard !socketPath.isEmpty, !send(["READY=1", "STATUS=\(text)"]) else { return }
        let reason = String(cString: strerror(errno))
        log.warning("systemd cannot be told that the node serves", metadata: ["reason": "\(reason)"])
    }

    /// Shows another status.
    package func show(_ text: String) {
        let isNew = status.withLock { shown in
            defer { shown = text }
            return shown != text
        }
        if isNew { _ = send(["STATUS=\(text)"]) }
    }

    /// The process ends in an orderly way.
    package func stopping() { _ = send(["STOPPING=1", "STATUS=stopping"]) }

    /// The process begins anew, and is ready again later. For systemd this is a reload: it would end a process that stops.
    package func beginningAnew() { beginReload(["STATUS=beginning anew"]) }

    private func beginReload(_ more: [String] = []) {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        let now = time.tv_sec * 1_000_000 + time.tv_nsec / 1_000
        _ = send(["RELOADING=1", "MONOTONIC_USEC=\(now)"] + more)
    }

    /// Runs a reload, which systemd waits for.
    package func reloading<Value>(_ reload: () async -> Value) async -> Value {
        beginReload()
        let value = await reload()
        _ = send(["READY=1", "STATUS=\(status.withLock { $0 })"])
        return value
    }

    /// Gives the process more time until the task is cancelled, also when ``watch(_:)`` has begun. A large store or log takes long
    /// to open, and blocks its event loop meanwhile.
    package func extendTime() -> Task<Void, Never>? {
        guard !socketPath.isEmpty else { return nil }
        let microseconds = Self.extensionTime.components.seconds * 1_000_000
        let interval = min(Self.extensionInterval, watchdogInterval ?? Self.extensionInterval)
        return Task.detached { [self] in
            while !Task.isCancelled {
                _ = send(["EXTEND_TIMEOUT_USEC=\(microseconds)", "WATCHDOG=1"])
                try? await Task.sleep(for: interval)
            }
        }
    }

    /// Tells systemd that the process works, as long as all these event loops turn. Systemd restarts a process that stands still.
    package func watch(_ eventLoops: [any EventLoop]) {
        guard let watchdogInterval, !socketPath.isEmpty else { return }
        Task.detached { [self] in
            while true {
                for eventLoop in eventLoops { try await eventLoop.submit {}.get() }
                _ = send(["WATCHDOG=1"])
                try await Task.sleep(for: watchdogInterval)
            }
        }
    }

    /// Sends one datagram. Returns false if that fails, with the reason in `errno`.
    private func send(_ lines: [String]) -> Bool {
        guard !socketPath.isEmpty else { return true }
        let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        var limit = timeval(tv_sec: Self.patience, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: socketPath) }
        let length = socklen_t(MemoryLayout<sa_family_t>.size + socketPath.count)
        let message = Array(lines.joined(separator: "\n").utf8)
        return withUnsafePointer(to: &address) { address in
            address.withMemoryRebound(to: sockaddr.self, capacity: 1) { address in
                sendto(descriptor, message, message.count, Int32(MSG_NOSIGNAL), address, length)
            }
        } == message.count
    }
}
