import Consensus
import EmbeddedStore
import Foundation
import Logging
import NIOCore
import NodeSettings
import SansIO
import StorePorts

/// The point of the log at which a checkpoint ends, as the active member tells it.
struct CellCheckpointEnd: Codable, Sendable {
    static let path = "/cell/v1/base"

    var index: UInt64
    var term: UInt64
    var members: [CellGreeting.Member]
    var voters: [UInt64]
    var membersIndex: UInt64
    /// The format of changes that the log uses.
    var format: UInt8

    init(_ base: LogBase) {
        index = base.index
        term = base.term
        members = base.members.map(CellGreeting.Member.init)
        voters = base.members.filter(\.votes).map(\.id)
        membersIndex = base.membersIndex
        format = base.format
    }

    var base: LogBase {
        let members = members.map { member in
            var known = member.member
            known.votes = voters.contains(known.id)
            return known
        }
        return LogBase(
            index: index,
            term: term,
            members: members,
            membersIndex: membersIndex,
            format: format
        )
    }
}

/// Replaces the store of a member that is damaged or too far behind by a checkpoint of the active one. Belongs to the shard.
final class CellFetching {
    private let setup: CellSetup
    private let links: any PeerLinkPort
    private let clock: any ClockPort
    /// Puts a checkpoint in place of what the member has, and begins anew.
    private let install: (LogBase) -> Void
    private var fetch: CheckpointFetch?
    private var attempts = 0
    /// The checkpoint must not end before this entry.
    private var leastIndex: UInt64 = 0

    private static let pause = Duration.seconds(2)
    private static let roomInterval = Duration.seconds(5)
    private static let timeout = Duration.seconds(5)

    init(
        _ setup: CellSetup,
        links: any PeerLinkPort,
        clock: any ClockPort,
        install: @escaping (LogBase) -> Void
    ) {
        self.setup = setup
        self.links = links
        self.clock = clock
        self.install = install
    }

    /// Fetches a checkpoint that does not end before an entry, unless that is under way, and goes on until it is there.
    func start(from name: String, at endpoint: NodeEndpoint, notBefore leastIndex: UInt64) {
        guard fetch == nil else { return }
        self.leastIndex = leastIndex
        start(from: name, at: endpoint)
    }

    private func start(from name: String, at endpoint: NodeEndpoint) {
        guard fetch == nil, let peer = setup.identities.address(of: name, at: endpoint) else { return }
        setup.log.notice(
            "this member needs a checkpoint and fetches it",
            metadata: ["active": "\(name)"]
        )
        let folder = CheckpointFolder(
            path: setup.directory.fetchedCheckpoint,
            reserve: setup.configuration.store.minimumFreeBytes
        )
        let side = SideWork(eventLoop: setup.shard)
        let fetch = CheckpointFetch(from: peer, to: folder, links: links, side: side, clock: clock)
        self.fetch = fetch
        fetch.start(notBefore: leastIndex) { [weak self] result in
            switch result {
            case .success(let index): self?.askForEnd(index, peer)
            case .failure(let error) where error.code == .full:
                self?.report("\(error)")
                self?.waitForRoom(in: folder, side)
            case .failure(let error): self?.failed("\(error)")
            }
        }
    }

    private func askForEnd(_ index: UInt64, _ peer: PeerAddress) {
        links.exchange(Array("\(index)".utf8), path: CellCheckpointEnd.path, with: peer, timeout: Self.timeout) {
            [weak self] result in
            switch result {
            case .success(let reply):
                guard reply.status == 200,
                    let end = try? JSONDecoder().decode(CellCheckpointEnd.self, from: Data(reply.body)),
                    end.index == index
                else {
                    self?.failed("the active member does not know entry \(index) any more")
                    return
                }
                self?.setup.log.notice("the checkpoint is here", metadata: ["entry": "\(index)"])
                self?.install(end.base)
            case .failure(let error): self?.failed("\(error)")
            }
        }
    }

    private func report(_ reason: String) {
        setup.log.warning("the checkpoint is not here yet", metadata: ["reason": "\(reason)"])
    }

    /// Asks for nothing before this disk has room. Each checkpoint costs the active member room and time.
    private func waitForRoom(in folder: CheckpointFolder, _ side: SideWork) {
        _ = clock.schedule(after: Self.roomInterval) { [weak self] in
            side.run {
                folder.hasRoom
            } then: { hasRoom in
                if hasRoom { self?.askAgain() } else { self?.waitForRoom(in: folder, side) }
            }
        }
    }

    private func failed(_ reason: String) {
        report(reason)
        askAgain()
    }

    /// Asks again after a while: the member that is active by then, or one after the other while none is known.
    private func askAgain() {
        _ = clock.schedule(after: Self.pause) { [weak self] in
            guard let self else { return }
            fetch = nil
            attempts += 1
            let others = setup.members.members.filter { $0.name != setup.own.name }
            if case .standby(let active?) = setup.board.status.role {
                start(from: active.name, at: active.endpoint)
            } else if !others.isEmpty {
                let next = others[attempts % others.count]
                start(from: next.name, at: next.endpoint)
            }
        }
    }
}
