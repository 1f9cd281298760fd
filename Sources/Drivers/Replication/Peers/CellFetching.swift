import Consensus
import SansIO
import StorePorts

/// Replaces the store of a member that is damaged or too far behind by a checkpoint of the active one. Belongs to the shard.
package final class CellFetching {
    private let setup: MemberSetup
    private let links: any PeerLinkPort
    private let clock: any ClockPort
    /// Puts a checkpoint in place of what the member has, and begins anew.
    private let install: (LogBase) -> Void
    private let transfer: any CheckpointTransferPort
    private var isFetching: Bool = false
    private var attempts = 0
    /// The checkpoint must not end before this entry.
    private var leastIndex: UInt64 = 0
    /// The leader that was asked first. This member does not know it otherwise if it was added meanwhile.
    private var source: CellSettings.Member?

    private static let pause = Duration.seconds(2)
    private static let roomInterval = Duration.seconds(5)
    private static let timeout = Duration.seconds(5)

    package init(
        _ setup: MemberSetup,
        links: any PeerLinkPort,
        clock: any ClockPort,
        transfer: any CheckpointTransferPort,
        install: @escaping (LogBase) -> Void
    ) {
        self.setup = setup
        self.links = links
        self.clock = clock
        self.transfer = transfer
        self.install = install
    }

    /// Fetches a checkpoint that does not end before an entry, unless that is under way, and goes on until it is there.
    package func start(from name: String, at endpoint: NodeEndpoint, notBefore leastIndex: UInt64) {
        guard !isFetching else { return }
        self.leastIndex = leastIndex
        source = CellSettings.Member(name: name, endpoint: endpoint)
        start(from: name, at: endpoint)
    }

    private func start(from name: String, at endpoint: NodeEndpoint) {
        guard !isFetching, let peer = setup.identities.address(of: name, at: endpoint) else { return }
        setup.log.notice(
            "this member needs a checkpoint and fetches it",
            metadata: ["active": "\(name)"]
        )
        isFetching = true
        transfer.start(from: peer, notBefore: leastIndex) { [weak self] result in
            switch result {
            case .success(let index): self?.askForEnd(index, peer)
            case .failure(let error) where error.code == .full:
                self?.report("\(error)")
                self?.waitForRoom()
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
                    let end = CellCheckpointEnd(decoding: reply.body),
                    end.index == index
                else {
                    self?.failed("the leader does not know entry \(index) any more")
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
    private func waitForRoom() {
        _ = clock.schedule(after: Self.roomInterval, for: .node) { [weak self] in
            self?.transfer.checkRoom { hasRoom in
                if hasRoom { self?.askAgain() } else { self?.waitForRoom() }
            }
        }
    }

    private func failed(_ reason: String) {
        report(reason)
        askAgain()
    }

    /// Asks again after a while: the member that is active by then, or one after the other while none is known.
    private func askAgain() {
        _ = clock.schedule(after: Self.pause, for: .node) { [weak self] in
            guard let self else { return }
            transfer.release()
            isFetching = false
            attempts += 1
            var others = setup.members.members.filter { $0.name != setup.own.name }
            if let source, !others.contains(where: { $0.name == source.name }) { others.append(source) }
            if case .standby(let active?) = setup.board.status.role {
                start(from: active.name, at: active.endpoint)
            } else if !others.isEmpty {
                let next = others[attempts % others.count]
                start(from: next.name, at: next.endpoint)
            }
        }
    }
}
