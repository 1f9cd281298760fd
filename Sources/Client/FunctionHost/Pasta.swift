import CProcess
import Foundation
import Glibc
import NIOCore

/// The process that connects a network namespace to the outside. It turns the code's packets into sockets of the host.
struct Pasta: Sendable {
    /// The IP versions that the code gets. Debian 12's pasta lets a connection without a route time out, so the code should not try one.
    struct Versions: Equatable {
        /// An interface of the host with a link-local address, without which Debian 12's pasta refuses IPv6. Nil without IPv6.
        let interface: String?
        let hasIPv4: Bool

        /// Reads the texts of `/proc/net/if_inet6` and `/proc/net/route`.
        init(addresses: String, routes: String) {
            let rows: [[Substring]] = addresses.split(separator: "\n").map { $0.split(separator: " ") }
                .filter { $0.count == 6 }
            let hasGlobal: Bool = rows.contains { $0[3] == "00" }
            interface = hasGlobal ? rows.first { $0[3] == "20" }.map { String($0[5]) } : nil
            hasIPv4 = interface == nil || routes.split(separator: "\n").count > 1
        }

        /// With an interface and addresses that are given, pasta starts without a route, and uses those that the host has later.
        /// The host's own addresses would hide the host from the code. These are reserved for use within a machine (RFC 7335).
        var options: [String] {
            let four: [String] = hasIPv4 ? ["-a", "192.0.0.2", "-n", "30", "-g", "192.0.0.1"] : ["-6"]
            let six: [String] = interface == nil ? ["-4"] : ["-a", "fd62:7573:6261::2", "-g", "fe80::1"]
            return ["-i", interface ?? "lo", "-M", "02:00:00:00:00:01"] + four + six
        }
    }

    private static let device: String = "eth0"
    /// By default, pasta maps the gateway and all listening ports to the host's loopback.
    private static let options: [String] = [
        "--foreground", "--quiet", "--config-net", "--no-netns-quit", "--no-dhcp", "--no-dhcpv6", "--no-ra",
        "--no-map-gw", "-t", "none", "-u", "none", "-T", "none", "-U", "none", "-I", device,
    ]
    private static let patience: Duration = .seconds(30)

    /// Completes with the reason when the process has ended.
    let end: EventLoopFuture<String>
    private let program: NIOLoopBoundBox<Program?>

    /// Returns when the namespace has its routes.
    static func start(for namespace: NetworkNamespace, environment: [String: String], on eventLoop: any EventLoop)
        async throws -> Pasta
    {
        guard let path = Program.find("pasta", in: environment) else {
            throw Program.Failure(description: "pasta is not on the PATH. Install the package passt")
        }
        let versions = Versions(addresses: table("/proc/net/if_inet6"), routes: table("/proc/net/route"))
        let joining: [String] =
            namespace.user.id == 0 ? ["--runas", "0"] : ["--userns", namespace.process + "/ns/user"]
        let command: [String] =
            [path] + options + versions.options + joining + ["--netns", namespace.process + "/ns/net"]
        let pasta: Pasta = try await eventLoop.submit { try Pasta(command, as: namespace.user, on: eventLoop) }.get()
        do {
            try await pasta.awaitRoute(in: namespace.process + (versions.hasIPv4 ? "/net/route" : "/net/ipv6_route"))
            try confineLoopback(of: namespace, versions)
        } catch {
            await pasta.stop()
            throw error
        }
        return pasta
    }

    private init(_ command: [String], as user: CodeUser, on eventLoop: any EventLoop) throws {
        // Only the first messages are kept, and later ones do not block the process.
        let (own, other): (Int32, Int32) = try Program.socketPair(blocks: false)
        defer { close(other) }
        let promise: EventLoopPromise<Program.End> = eventLoop.makePromise()
        let program: NIOLoopBoundBox<Program?> = .init(nil, eventLoop: eventLoop)
        self.program = program
        end = promise.futureResult.map { how in
            program.value = nil
            let messages: [String] = Program.lines(from: own).filter { !$0.contains("syslog") }
            return "pasta has ended (\(how))" + messages.suffix(1).map { ": " + $0 }.joined()
        }
        end.whenComplete { _ in close(own) }
        do {
            program.value = try Program(command, as: user, output: [other, other]) { promise.succeed($0) }
        } catch {
            promise.fail(error)
            throw error
        }
    }

    func stop() async {
        await withCheckedContinuation { continuation in
            end.eventLoop.execute { program.value?.signal(SIGKILL) }
            end.whenComplete { _ in continuation.resume() }
        }
    }

    /// In the foreground, pasta does not tell when it is ready.
    private func awaitRoute(in file: String) async throws {
        let deadline: ContinuousClock.Instant = .now + Self.patience
        // A default route has a gateway, which the flags 3 show.
        while !Self.table(file).split(separator: "\n").contains(where: { row in
            row.split(whereSeparator: \.isWhitespace).contains { $0 == "0003" || $0 == "00000003" }
        }) {
            guard try await end.eventLoop.submit({ program.value != nil }).get() else {
                throw Program.Failure(description: try await end.get())
            }
            guard .now < deadline else { throw Program.Failure(description: "pasta has not set up a route in time") }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// A socket that is bound to pasta's device could send packets for loopback there, and Debian 12's pasta would pass them to the
    /// host's loopback. These routes keep them in the namespace.
    private static func confineLoopback(of namespace: NetworkNamespace, _ versions: Versions) throws {
        let link: Int32 = try namespace.socket(family: AF_NETLINK, type: SOCK_DGRAM, protocol: busbar_netlink_routes)
        defer { close(link) }
        var results: [Int32] = [busbar_add_local_route(link, device, AF_INET, "127.0.0.0", 8)]
        if versions.interface != nil { results.append(busbar_add_local_route(link, device, AF_INET6, "::1", 128)) }
        if let code = results.first(where: { $0 != 0 }) {
            throw IOError(errnoCode: code, reason: "the routes of its namespace cannot be set")
        }
    }

    /// A table of `/proc`, which is missing if the kernel lacks the protocol.
    private static func table(_ path: String) -> String {
        guard let file = fopen(path, "re") else { return "" }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        while case let byte = getc(file), byte != EOF { bytes.append(UInt8(byte)) }
        return String(decoding: bytes, as: UTF8.self)
    }
}
