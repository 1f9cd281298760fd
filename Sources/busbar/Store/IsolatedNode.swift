import AdminAPI
import Backups
import CProcess
import Foundation
import NodeSettings
import NodeSupport
import SansIO

/// The node of a rehearsal: a child process that runs `busbar serve`, and that the kernel keeps from every connection and datagram.
final class IsolatedNode {
    let token: String

    private let layout: JoinLayout
    private let log: String
    /// Bound sockets that keep the node's ports from other programs. The node can bind them too, because these do not listen.
    private var reservations: [FileHandle] = []

    private static let marker: String = "rehearsal"
    private static let patience: Duration = .seconds(300)
    /// These would let the child speak to the caller's service manager, or be restarted.
    private static let withheldVariables: [String] = [
        "NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID", "BUSBAR_SUPERVISE",
    ]

    init(_ layout: JoinLayout, log: String) throws {
        self.layout = layout
        self.log = log
        token = try SealingKey.generate()
    }

    /// Makes every node that starts in a data directory an isolated one, whoever starts it.
    static func mark(_ data: String) throws {
        try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: true)
        try DurableFile.write("A node that starts here is cut off from the network.\n", to: "\(data)/\(marker)")
    }

    /// Isolates this process if its data directory is marked. It then ends with its standard input, so it cannot outlive the command.
    static func enterIfMarked(_ data: String) throws {
        guard RecoveryKit.exists("\(data)/\(marker)") else { return }
        let error: Int32 = busbar_isolate()
        guard error == 0 else {
            throw RecoveryFailure(
                "the node of a rehearsal cannot be isolated: seccomp: \(String(cString: strerror(error)))"
            )
        }
        Isolation.turnOn()
        Thread.detachNewThread {
            var byte: UInt8 = 0
            var count: Int = 1
            while count > 0 || count < 0 && errno == EINTR { count = read(STDIN_FILENO, &byte, 1) }
            _exit(0)
        }
    }

    func reservePort() throws -> UInt16 {
        let descriptor: Int32 = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { throw Self.portFailure }
        reservations.append(FileHandle(fileDescriptor: descriptor, closeOnDealloc: true))
        var isReusable: Int32 = 1
        var address: sockaddr_in = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        var size: socklen_t = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound: Bool = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, size) == 0 && getsockname(descriptor, $0, &size) == 0
            }
        }
        guard isBound,
            setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &isReusable, socklen_t(MemoryLayout<Int32>.size)) == 0
        else { throw Self.portFailure }
        return UInt16(bigEndian: address.sin_port)
    }

    private static var portFailure: RecoveryFailure {
        RecoveryFailure("no port of 127.0.0.1 is available: \(String(cString: strerror(errno)))")
    }

    /// Runs the node until it serves, and returns the number of its accounts.
    func serve(adminPort: Int) throws -> Int {
        try DurableFile.write("", to: log)
        let output: FileHandle = try FileHandle(forWritingTo: URL(fileURLWithPath: log))
        let input: Pipe = Pipe()
        // A child that had the other end would never see this one close.
        _ = fcntl(input.fileHandleForWriting.fileDescriptor, F_SETFD, FD_CLOEXEC)
        let process: Process = Process()
        process.executableURL = URL(
            fileURLWithPath: try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        )
        process.arguments = ["serve", "--config", layout.configuration]
        let own: [String: String] = ProcessInfo.processInfo.environment.filter {
            !Self.withheldVariables.contains($0.key)
        }
        process.environment = TenantFiles.environment([:], beside: layout.configuration)
            .filter { $0.key.hasPrefix(RecoveryKit.isolatedVariablePrefix) }.merging(own) { first, _ in first }
        process.standardInput = input
        process.standardOutput = output
        process.standardError = output
        try process.run()
        defer {
            if process.isRunning { kill(process.processIdentifier, SIGKILL) }
            process.waitUntilExit()
            withExtendedLifetime(input) {}
        }
        var client: AdminClient = try AdminClient("http://127.0.0.1:\(adminPort)")
        client.token = token
        return try awaitService(of: process, at: client)
    }

    private func awaitService(of process: Process, at client: AdminClient) throws -> Int {
        var deadline: ContinuousClock.Instant = .now + Self.patience
        var isListening: Bool = false
        var lastFit: ContinuousClock.Instant = .now
        while process.isRunning {
            // Opening a large store may take any time, and a single node listens only afterwards.
            isListening = isListening || client.isListening
            if !isListening { deadline = .now + Self.patience }
            if isListening, try client.ifAvailable(\.readyz) != nil,
                let view: AccountsView = try client.ifAvailable(\.accounts)
            {
                return view.accounts.count
            }
            let cell: CellView? = isListening ? try client.ifAvailable(\.cell) : nil
            let causes: [String] = cell?.members.flatMap { $0.unfit ?? [] }.map(\.problem) ?? []
            // A member that is alone leads also before its certificate covers the accounts.
            if causes.isEmpty || cell?.role == .active { lastFit = .now }
            guard .now < min(deadline, lastFit + .seconds(15)) else { throw try failure("does not serve", causes) }
            Thread.sleep(forTimeInterval: 0.25)
        }
        throw try failure("has ended", [])
    }

    private func failure(_ what: String, _ causes: [String]) throws -> RecoveryObstacles {
        let last: [String] = try TextFile.read(log).split(separator: "\n").suffix(10).map(String.init)
        return RecoveryObstacles("the rehearsal has failed, because the recovered node \(what):", causes + last)
    }
}
