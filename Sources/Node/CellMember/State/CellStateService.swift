import AdminAPI
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import NodeSettings
import NodeSupport
import SansIO
import StorePorts

/// Keeps a member in step with the state of its cell, and runs its reloads, in every role (architecture §10).
final class CellStateService: @unchecked Sendable {
    /// Sends a request to the leader.
    typealias Send = @Sendable ([UInt8]) async throws -> PeerReply

    private struct Reload: Sendable {
        var occasion: MemberState.Occasion
        var consent: ReloadConsent
        var completion: @Sendable (ReloadReport) -> Void
    }

    // Unchecked because only the one thread of the pool uses these two.
    private let member: MemberState
    private var hasTakenOver: Bool = false
    private let thread: NIOThreadPool = NIOThreadPool(numberOfThreads: 1)
    /// Reloads, and nil for a poll.
    private let work: (stream: AsyncStream<Reload?>, continuation: AsyncStream<Reload?>.Continuation)
    private let send: Send
    /// Sends revocation lists to all other members.
    private let broadcast: @Sendable ([UInt8]) -> Void
    private let file: String
    private let log: Logger

    private static let pollInterval: Duration = .milliseconds(200)
    /// How long a reload waits until the other members have applied it.
    private static let propagationLimit: Duration = .seconds(2)
    /// How long a reload waits for a leader, as during a handover or an election.
    private static let leaderLimit: Duration = .seconds(5)

    init(_ member: MemberState, send: @escaping Send, broadcast: @escaping @Sendable ([UInt8]) -> Void) {
        self.broadcast = broadcast
        (self.member, self.send, file, log) = (member, send, member.files.file, member.log)
        work = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(ReloadService.maximumWaiting))
        thread.start()
    }

    /// Runs blocking work with the state, after all earlier work.
    func withState<Value: Sendable>(_ body: @escaping @Sendable (MemberState) throws -> Value) async throws -> Value {
        try await thread.runIfActive { [self] in try body(member) }
    }

    /// See ``MemberState/offsite``. It is also nil while the process ends.
    var offsite: OffsiteSettings? {
        get async {
            do { return try await withState { $0.offsite } } catch { return nil }
        }
    }

    /// Queues a reload; false if too many wait.
    @discardableResult
    func reload(
        overwrites: Bool = false,
        with consent: ReloadConsent = .init(),
        completion: @escaping @Sendable (ReloadReport) -> Void = { _ in }
    ) -> Bool {
        let result = work.continuation.yield(
            Reload(occasion: overwrites ? .overwrite : .reload, consent: consent, completion: completion)
        )
        if case .enqueued = result { return true }
        return false
    }

    /// Runs until it is cancelled, or until a reload makes the member a lone node. `finish` gets the report of each reload.
    func run(finish: @Sendable (ReloadReport) -> Void) async {
        if let report = try? await withState({ try $0.reload(for: .start).report }) {
            ReloadLog.writeChanges(report, to: log)
        }
        work.continuation.yield(nil)
        var timer: Task<Void, any Error>?
        var lastFailure: String?
        for await reload in work.stream {
            timer?.cancel()
            if let reload {
                let report = await ServiceManager.own.reloading { await run(reload) }
                ReloadLog.write(report, to: log)
                finish(report)
                reload.completion(report)
                if report.change != nil { return work.continuation.finish() }
            } else {
                let failure = await poll()
                if let failure, failure != lastFailure {
                    log.notice("the cell state is not synchronized", metadata: ["reason": "\(failure)"])
                }
                lastFailure = failure
            }
            timer = Task { [work] in
                try await Task.sleep(for: Self.pollInterval)
                work.continuation.yield(nil)
            }
        }
    }

    /// Returns the configuration to lead with. `rows` are those of the cell state in this member's store.
    func prepareTakeover(rows: [ConfigurationEntry], term: UInt64) async throws -> NodeConfiguration {
        try await withState { [self] member in
            hasTakenOver = true
            return try member.prepareTakeover(rows: rows, term: term)
        }
    }

    /// Stores what the takeover has changed, before the node serves.
    func lead(_ node: RunningNode, term: UInt64) async throws {
        try await withState { $0.lead(node, term: term) }
        // After a failure, the next poll tries again and logs the reason.
        _ = await poll()
    }

    /// Returns why the exchange has failed.
    private func poll() async -> String? {
        var report = ReloadReport(time: .system)
        var failure: String?
        do {
            while try await exchange(&report).update != nil {}
        } catch {
            failure = "\(error)"
            // The list may revoke the leader, whom this member then refuses.
            if let lists = try? await withState({ $0.unsharedLists }), !lists.isEmpty,
                let body = try? CanonicalJSON.encode(lists)
            {
                broadcast(Array(body.utf8))
            }
        }
        if !report.applied.isEmpty || !report.refused.isEmpty {
            ReloadLog.writeChanges(report, to: log)
            try? await withState { [report] in $0.leader?.audit(report) }
        }
        return failure
    }

    private func run(_ reload: Reload) async -> ReloadReport {
        let occasion: MemberState.Occasion = reload.occasion
        // The files are compared with the latest state. A failure shows again below.
        _ = await poll()
        var report = ReloadReport(time: .system)
        var plan: CellChange.Plan?
        do {
            (report, plan) = try await withState { try $0.reload(for: occasion, with: reload.consent) }
            let isKnown = try await withState { $0.state != nil }
            if !isKnown { _ = try await exchangeWithAnyLeader(&report) }
            let response: StateResponse = try await exchangeWithAnyLeader(&report)
            report.needsRestart += response.needsRestart
            if !response.isPropagated { await awaitPropagation(&report) }
        } catch {
            report.refused.append(.init(file: file, reason: "\(ReloadReport.notShared): \(error)"))
        }
        guard let ending = try? await withState(Ending.init) else { return report }
        let differences: [String] = ending.differences
        let failures: [String] = ending.writeFailures
        report.notes += ending.overridden.map { ReloadReport.note(overridden: $0, in: file) }
        report.notes += differences.map { "\(file) differs from the cell, which prevails: \($0)" } + failures
        if var plan, let node = ending.node {
            if !differences.isEmpty || !failures.isEmpty {
                plan.obstacle = "its files differ from the state of the cell"
            }
            await node.decide(plan, file: file, &report)
        }
        try? await withState { [report] in $0.leader?.audit(report) }
        return report
    }

    /// Ends a reload, and tells how the member's files stand after it.
    private struct Ending: Sendable {
        let node: RunningNode?
        let differences: [String]
        let overridden: [String]
        let writeFailures: [String]

        init(_ member: MemberState) {
            member.endReload()
            node = member.leader?.node
            differences = member.differences
            overridden = member.overridden
            writeFailures = member.writeFailures
        }
    }

    /// The change is committed whatever happens here. Waiting lets the operator's next command find it on any member.
    private func awaitPropagation(_ report: inout ReloadReport) async {
        let deadline = ContinuousClock.now + Self.propagationLimit
        while .now < deadline, (try? await exchange(&report))?.isPropagated == false {
            try? await Task.sleep(for: .milliseconds(20))
        }
    }

    /// Repeats an exchange through a change of the leader. That is safe, because polls repeat the same submission.
    private func exchangeWithAnyLeader(_ report: inout ReloadReport) async throws -> StateResponse {
        let deadline: ContinuousClock.Instant = .now + Self.leaderLimit
        while true {
            do {
                return try await exchange(&report)
            } catch StateFailure.unavailable where .now < deadline {
                try await Task.sleep(for: Self.pollInterval)
            } catch is PeerLinkError where .now < deadline {
                try await Task.sleep(for: Self.pollInterval)
            }
        }
    }

    /// Submits what is due, takes the leader's state, and adds the verdict to a report.
    private func exchange(_ report: inout ReloadReport) async throws -> StateResponse {
        let response: StateResponse
        if let request = try await withState({ [self] in hasTakenOver ? nil : try $0.nextRequest() }) {
            // Beside the thread, so that a dead leader does not delay a takeover.
            let reply = try await send(Array(CanonicalJSON.encode(request).utf8))
            guard reply.status != 404 else { throw StateFailure.unavailable("the leader \(StoreMark.outdatedMember)") }
            guard reply.status == 200 else {
                throw StateFailure.unavailable(String(decoding: reply.body, as: UTF8.self))
            }
            response = try await withState { [self] member in
                let response: StateResponse = try CanonicalJSON.decode(reply.body)
                if !hasTakenOver { try member.receive(response, to: request) }
                return response
            }
        } else {
            response = try await withState { try $0.submitOwnFiles() }
        }
        report.applied += response.verdict.applied
        report.unconfirmed = report.unconfirmed ?? response.verdict.unconfirmed
        if !response.verdict.stale.isEmpty || !response.verdict.invalid.isEmpty {
            report.refused += try await withState { $0.refusals(in: response.verdict) }
        }
        return response
    }
}
