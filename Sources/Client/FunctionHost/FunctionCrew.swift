import ClientCredentials
import ClientSettings
import Foundation
import Glibc
import NIOCore
import NIOPosix
import Transport

/// The workers of one `busbar function run`, each with a copy of the program.
package final class FunctionCrew: Sendable {
    private let group: MultiThreadedEventLoopGroup
    private let servers: [HTTPServer]
    private let workers: NIOLoopBound<[FunctionWorker]>
    private let node: NIOLoopBound<FunctionNode>
    private let ended: EventLoopFuture<[String?]>
    private let pasta: Pasta?

    private init(
        _ group: MultiThreadedEventLoopGroup,
        _ servers: [HTTPServer],
        _ workers: NIOLoopBound<[FunctionWorker]>,
        _ node: NIOLoopBound<FunctionNode>,
        _ ended: EventLoopFuture<[String?]>,
        _ pasta: Pasta?
    ) {
        self.group = group
        self.servers = servers
        self.workers = workers
        self.node = node
        self.ended = ended
        self.pasta = pasta
        pasta?.end.whenSuccess { reason in
            // A service manager signals pasta together with the worker, which is no failure.
            workers.eventLoop.scheduleTask(in: .milliseconds(500)) {
                for worker in workers.value { worker.stop(because: "deployed code has lost its network: \(reason)") }
            }
        }
    }

    /// Opens a Runtime API for each worker, and starts the programs. `group` must have one thread.
    package static func start(
        _ job: FunctionJob,
        _ settings: AWSSettings,
        credentials: RenewingCredentials,
        concurrency: Int,
        group: MultiThreadedEventLoopGroup
    ) async throws -> FunctionCrew {
        let eventLoop = group.next()
        let network: NetworkNamespace? = job.workspace?.sandbox?.network
        var pasta: Pasta?
        if let network { pasta = try await CodeNetwork.connect(network, of: job, to: settings.endpoint, on: eventLoop) }
        let promises = (0..<concurrency).map { _ in eventLoop.makePromise(of: String?.self) }
        // No other process has the same name, so that the node never takes two workers for one.
        let name = "\(Program.hostName.prefix(64))-\(getpid())-\(UInt32.random(in: 0...UInt32.max))"
        let (node, workers) = try await eventLoop.submit {
            let node = try FunctionNode(
                settings,
                credentials: credentials,
                function: job.name,
                workers: concurrency,
                eventLoop: eventLoop
            )
            let workspace = job.command.isEmpty ? job.workspace : nil
            let launcher = workspace.map { Launcher(job, node: node, workspace: $0, eventLoop: eventLoop) }
            let peers = try RuntimePeer.Finder(in: network)
            let workers = promises.enumerated().map { index, promise in
                FunctionWorker(
                    job,
                    node: node,
                    launcher: launcher,
                    peers: peers,
                    name: "\(name)/\(index)",
                    eventLoop: eventLoop
                ) { reason in
                    promise.succeed(reason)
                }
            }
            return (NIOLoopBound(node, eventLoop: eventLoop), NIOLoopBound(workers, eventLoop: eventLoop))
        }.get()
        var servers: [HTTPServer] = []
        for index in 0..<concurrency {
            let server = try await HTTPServer.start(
                group: group,
                host: "127.0.0.1",
                port: 0,
                socket: try network?.socket(at: SocketAddress(ipAddress: "127.0.0.1", port: 0), type: SOCK_STREAM),
                tls: nil,
                configuration: limits
            ) { _ in workers.value[index] }
            servers.append(server)
        }
        let ports = servers.map(\.port)
        eventLoop.execute {
            for (worker, port) in zip(workers.value, ports) { worker.start(port: port) }
        }
        let ended = EventLoopFuture.whenAllSucceed(promises.map(\.futureResult), on: eventLoop)
        let crew = FunctionCrew(group, servers, workers, node, ended, pasta)
        for promise in promises {
            // What makes one worker give up concerns all.
            promise.futureResult.whenSuccess { reason in
                if reason != nil { crew.stop(atOnce: true) }
            }
        }
        return crew
    }

    /// Runtimes send a whole traceback in a header, and keep connections for as long as they live.
    private static let limits: HTTPServerConfiguration = {
        var limits = HTTPServerConfiguration()
        limits.maximumHeaderBytes = 2 << 20
        limits.mergedTrailers = RuntimeFailure.trailers
        limits.maximumChunkOverheadBytes = 2 << 20
        // A runtime may post the response while the handler produces it.
        limits.bodyTimeout = .seconds(900)
        // The most that a function of AWS may return.
        limits.maximumBodyBytes = 6_291_556
        limits.maximumConnections = 100
        limits.idleTimeout = .seconds(86_400)
        limits.headerTimeout = .seconds(60)
        limits.halfCloseGrace = .seconds(900)
        return limits
    }()

    /// Ends the workers when they have finished their events, or at once.
    package func stop(atOnce: Bool) {
        workers.eventLoop.execute { [workers] in
            for worker in workers.value { worker.stop(atOnce: atOnce) }
        }
    }

    /// Waits until all workers have ended; returns what made one give up, or nil.
    package func end() async -> String? {
        let reasons = (try? await ended.get()) ?? []
        for server in servers { await server.shutdown(within: .milliseconds(100)) }
        await pasta?.stop()
        try? await node.eventLoop.flatSubmit { [node] in node.value.close() }.get()
        try? await group.shutdownGracefully()
        return reasons.compactMap { $0 }.first
    }
}
