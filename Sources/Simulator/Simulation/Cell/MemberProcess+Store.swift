import Consensus
import SansIO

/// A copy of a member's store, and the base of the log that follows it.
struct CellCheckpoint {
    var state: StoreModel.State
    var base: LogBase
}

extension MemberProcess {
    /// Applies committed entries, as the thread of the store does.
    func applySoon() {
        guard !isApplying, !isEnding, site.store.state.index < committed else { return }
        isApplying = true
        machine.later(Int64(50 + machine.generator.below(site.applyTime))) { [self] in
            isApplying = false
            guard !isEnding, let log else { return }
            do throws(LogError) {
                for entry in try log.entries(from: site.store.state.index + 1, bytes: 1 << 16) {
                    guard site.store.state.index < committed else { break }
                    apply(entry)
                }
            } catch {
                return failed(error)
            }
            openWhenApplied()
            applySoon()
        }
    }

    private func apply(_ entry: LogEntry) {
        let isWhole = site.store.apply(entry)
        let state = site.store.state
        if !isWhole { checker.report("\(site.name) does not know to what the change at \(state.index) refers") }
        checker.applied(state.index, entry, sum: site.store.whole == nil ? state.sum : nil, by: site.name)
        answer(state.index)
    }

    /// Puts the store on disk now and then, so that the log can become shorter.
    func persistLater() {
        machine.later(Int64(200_000 + machine.generator.below(4_000_000))) { [self] in
            persist { _ in }
            persistLater()
        }
    }

    private func persist(_ completion: @escaping (StoreModel.State?) -> Void) {
        guard !isPersisting, !isEnding, site.store.whole == nil else { return completion(nil) }
        isPersisting = true
        let state = site.store.marked
        machine.later(Int64(1000 + machine.generator.below(100_000))) { [self] in
            isPersisting = false
            guard !isEnding else { return }
            site.store.persisted(state)
            replica?.persisted(upTo: state.index)
            completion(state)
        }
    }

    /// Makes a checkpoint for a member that is too far behind, and keeps the log that follows it for a while.
    func giveCheckpoint(_ reply: any HTTPReply) {
        guard mayAnswer else { return reply.send(HTTPResponse(status: 503)) }
        markEnd()
        persist { [self] state in
            guard let state, let replica, let log, log.base.index == state.index else {
                return reply.send(HTTPResponse(status: 503))
            }
            replica.keep(after: state.index)
            var body: [UInt8] = []
            body.appendInteger(workload.offer(CellCheckpoint(state: state, base: log.base)))
            reply.send(HTTPResponse(status: 200, body: body))
            machine.later(10_000_000) { replica.keep(after: nil) }
        }
    }

    /// Asks for a checkpoint until there is one: the active member, or one after the other while none is known.
    func fetchCheckpoint(from endpoint: NodeEndpoint) {
        guard !isFetching, !isEnding else { return }
        isFetching = true
        let peer = PeerAddress(endpoint: endpoint, uri: nil)
        machine.links.exchange([], path: MemberPost.checkpointPath, with: peer, timeout: .seconds(5)) { [self] result in
            guard !isEnding else { return }
            guard case .success(let reply) = result, reply.status == 200,
                let checkpoint = workload.checkpoint(reply.body)
            else {
                return machine.later(500_000) { [self] in
                    isFetching = false
                    let others = workload.sites.filter { $0 !== site && !$0.isGone }.map(\.machine.endpoint)
                    let active =
                        if case .standby(let active?) = replica?.role { active.endpoint } else {
                            machine.generator.pick(others)
                        }
                    if let active { fetchCheckpoint(from: active) }
                }
            }
            machine.later(Int64(10_000 + machine.generator.below(2_000_000))) { [self] in install(checkpoint) }
        }
    }

    /// Replaces the store and then the log; a crash may come between.
    private func install(_ checkpoint: CellCheckpoint) {
        guard !isEnding, let log else { return }
        let base = checkpoint.base
        // As in the product, a checkpoint without anything new is not used.
        guard base.index > log.base.index, log.term(at: base.index) != base.term else { return end() }
        checker.count("checkpoints")
        replica?.stop()
        site.store = StoreModel(checkpoint.state)
        guard !machine.generator.chance(0.1) else {
            checker.count("crashes within checkpoints")
            return workload.restart(site, after: .milliseconds(500), losingCache: true)
        }
        do throws(LogError) { try log.reset(to: base) } catch { return failed(error) }
        end()
    }
}
