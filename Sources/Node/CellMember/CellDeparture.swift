import Consensus
import Foundation
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import NodeSettings
import NodeSupport
import Replication
import Transport

/// Makes a lone node of the last member of a cell, whose configuration names no members any more.
package enum CellDeparture {
    /// Applies what is left of the log, and removes it.
    ///
    /// - Throws: ``StartFailure`` when the cell has other members, because they would go on without this node.
    package static func run(_ configuration: NodeConfiguration) async throws {
        if let place = CellDirectory.damagedLog(in: configuration.dataDirectory) {
            let text: Logger.Message = """
                this node could not use the log of its cell. Its store may lack the latest changes, and may \
                have keys that were deleted. That log, another member or a backup may have more. To end this warning, move \
                the log out of the data directory
                """
            NodeProcess.logger(configuration, LogSettings(configuration)).warning(text, metadata: ["log": "\(place)"])
        }
        guard CellDirectory.exists(in: configuration.dataDirectory) else {
            return try KnownMembers.remove(in: configuration.dataDirectory)
        }
        let extending = ServiceManager.own.extendTime()
        defer { extending?.cancel() }
        let log = NodeProcess.logger(configuration, LogSettings(configuration))
        let directory = try CellDirectory(in: configuration.dataDirectory)
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let eventLoop = group.next()
        let applied = eventLoop.makePromise(of: UInt64.self)
        eventLoop.execute {
            do {
                let departure = try Departure(configuration, directory, eventLoop: eventLoop)
                departure.run(applied)
            } catch {
                applied.fail(error)
            }
        }
        let index = try await applied.futureResult.get()
        try KnownMembers.remove(in: configuration.dataDirectory)
        try directory.remove()
        try? await group.shutdownGracefully()
        log.notice("the cell had no other members: this is a single node now", metadata: ["entry": "\(index)"])
    }
}

/// Lets the last member become active, so that its log is committed as a whole. Belongs to an event loop of its own.
private final class Departure {
    private let cellLog: CellLog
    private let replica: Replica
    private let applier: CellApplier
    private let id: UInt64

    init(_ configuration: NodeConfiguration, _ directory: CellDirectory, eventLoop: any EventLoop) throws {
        cellLog = try CellLog(files: LogDirectory(path: directory.log))
        let clock = EventLoopClock(eventLoop: eventLoop)
        let synchroniser = LogSynchroniser(cellLog) { work in eventLoop.execute(work) }
        replica = Replica(
            id: directory.id,
            log: cellLog,
            synchronise: synchroniser.synchronise,
            clock: clock,
            seed: .random(in: .min ... .max)
        )
        applier = CellApplier(cellLog, on: StandbyThread(configuration.store, eventLoop: eventLoop), clock: clock)
        id = directory.id
    }

    func run(_ promise: EventLoopPromise<UInt64>) {
        // A node that waited to be added has no log, and its own data are as they were.
        guard cellLog.base.index > 0 || cellLog.lastIndex > 0 else { return promise.succeed(0) }
        applier.onFailure = { promise.fail($0) }
        replica.onFailure = { promise.fail($0) }
        replica.onCommit = { [applier] in applier.commit(upTo: $0) }
        replica.onRole = { [self] role in
            guard case .active = role else { return }
            // The log goes away.
            applier.finish(with: .persist) { [self] index in
                replica.stop()
                promise.succeed(index)
            }
        }
        do throws(LogError) { try replica.start() } catch { return promise.fail(error) }
        let others = replica.members.filter { $0.id != id }.map(\.name)
        guard others.isEmpty else {
            replica.stop()
            let names = others.joined(separator: ", ")
            let text = """
                this node belongs to a cell with \(names), but its configuration names no `cell.members`. Add them, or first make \
                it the only member: run `busbar cell remove` for each of the others while this node is the leader. If the others \
                are lost, run `busbar cell go-alone`
                """
            return promise.fail(StartFailure(description: text))
        }
    }
}
