import Accounting
import Cluster
import Delivery
import EventModel
import Membership
import PeerProtocol
import SansIO
import StorePorts

/// Takes in events of remote cells (architecture §7), from requests and from uplinks.
///
/// Each entry passes these checks in order: the certificate covers the source account; the entry and its event are well formed
/// and claim nothing beyond that account; the intake takes the event like every other (``BusIntake``), within the limits of its
/// sender. The event is accepted once it is durable together with its delivery id.
public final class PeerReceiver: PeerFrameHandler {
    let router: EventRouter
    let settings: PeerSettings
    /// Bytes of events that are being written, by ``payer(for:)``.
    var appending: [CellIdentity: Int] = [:]
    /// Deliveries that are being written, with the callbacks of requests that repeat them.
    var pending: [PendingKey: [(PeerVerdict) -> Void]] = [:]

    /// Expands compressed frames; without it they are refused.
    package var compressor: (any CompressionPort)?

    /// The event rates of the accounts that remote cells send for.
    var quotas: AccountQuotas
    let order: PeerOrder = PeerOrder()
    /// Takes the entries for queues and functions.
    private(set) lazy var targets: TargetReceiver = TargetReceiver(self)
    private let migration: any MigrationPort
    /// The large frames that arrive in parts.
    private(set) lazy var parts: PartCollector = PartCollector(
        clock: router.clock,
        frameBytes: settings.limits.frameBytes
    )
    private let held: HeldAnswers
    private var scopes: AccountScopes
    private(set) var expandedFrames: ExpandedFrames
    /// Bytes of the frames that wait for a turn of their account. Further ones run at once, so that they do not fill the memory.
    private var deferredBytes: Int = 0
    private static let maximumDeferredBytes: Int = 32 << 20

    /// The least number of bytes that a waiting repeat counts, its answer included.
    static let waitingBytes = 1_024

    /// The owner of the disk share that a cell's events use. This is the cell itself, or its whole site if the site has its own
    /// certificate authority, because such a site can create any number of cells.
    func payer(for cell: CellIdentity) -> CellIdentity {
        cell.authority == settings.trustDomain ? cell : CellIdentity(authority: cell.authority, cell: "")
    }

    func release(_ bytes: Int, of payer: CellIdentity) {
        appending[payer, default: 0] -= bytes
        if appending[payer] == 0 { appending[payer] = nil }
    }

    /// The sender and the bus of deliveries; the keys of a batch share one instance.
    final class Way: Equatable {
        let sender: DuplicateWindow.Sender
        let bus: String

        init(sender: DuplicateWindow.Sender, bus: String) {
            self.sender = sender
            self.bus = bus
        }

        static func == (left: Way, right: Way) -> Bool {
            left === right || (left.sender == right.sender && left.bus == right.bus)
        }
    }

    struct PendingKey: Hashable {
        var id: DeliveryID
        var way: Way

        /// Leaves out `way`, because two senders or buses rarely have the same id at the same time.
        func hash(into hasher: inout Hasher) {
            hasher.combine(id.event)
            hasher.combine(id.target)
        }
    }

    /// Creates the receiver of a router whose settings have peers. Call it after ``EventRouter/start(completion:)``; frames
    /// that come earlier are answered as not serving.
    package init(
        router: EventRouter,
        settings: PeerSettings,
        migration: any MigrationPort
    ) {
        (self.router, self.migration) = (router, migration)
        (self.settings, compressor) = (settings, router.forwarder?.compressor)
        quotas = AccountQuotas(rate: settings.accountRate)
        scopes = AccountScopes(trustDomain: settings.trustDomain)
        expandedFrames = ExpandedFrames(bytesOfSender: settings.appendingBytesPerCell)
        held = HeldAnswers(clock: router.context.clock) { [unowned router] in router.targets.isBehind($0) }
        router.calls.admitsEvent = { [weak self, unowned router] account in
            guard self?.quotas.delay(of: account, now: router.clock.now) != nil else { return true }
            router.context.statistics.peers.beyondRate += 1
            return false
        }
    }

    /// Accounts that lately exceeded the rate for remote cells, with the number of refused entries.
    public var slowedAccounts: [(account: AccountID, entries: UInt64)] { quotas.slowed }

    /// Takes in an encoded frame and answers with the encoded verdicts.
    public func answer(
        _ frame: [UInt8],
        from identity: CertificateIdentity,
        completion: @escaping ([UInt8]) -> Void
    ) {
        handle(frame, from: identity) { [self] in completion(encode($0)) }
    }

    /// Tells what would happen to the events of a frame. They pass the same checks, up to the one for duplicates; no event is
    /// taken in, counted for its bus or reported to the operator. A ``CallFrame`` goes to its handler instead.
    public func explain(
        _ frame: [UInt8],
        from identity: CertificateIdentity,
        completion: @escaping ([UInt8]) -> Void
    ) {
        if takeCall(frame, from: identity, completion: completion) { return }
        handle(frame, from: identity, isQuestion: true) { [self] in completion(encode($0)) }
    }

    /// Handles a call or a part of a frame. Returns false for other frames, and if this node refuses every frame of the sender.
    private func takeCall(
        _ bytes: [UInt8],
        from identity: CertificateIdentity,
        completion: @escaping ([UInt8]) -> Void
    ) -> Bool {
        if takePart(bytes, from: identity, completion: completion) { return true }
        guard CallFrame.isCall(bytes), router.isServing,
            let node = NodeIdentity(identity, trustDomain: settings.trustDomain)
        else { return false }
        router.context.statistics.peers.questions += 1
        let scope = scopes.scope(of: identity)
        do throws(FrameError) {
            let (frame, payer) = (try CallFrame(decoding: bytes), payer(for: CellIdentity(of: node)))
            router.calls.handle(frame, from: node, scope: scope, payer: payer, in: router.context) {
                completion($0.encoded)
            }
        } catch {
            let isNewer = error.code == .unsupportedVersion
            completion((isNewer ? CallResponse.unsupported : .rejected("The call cannot be read: \(error).")).encoded)
        }
        return true
    }

    /// Takes in a frame and answers with the verdicts; for a question, with the verdicts that the events would get.
    public func handle(
        _ bytes: [UInt8],
        from identity: CertificateIdentity,
        isQuestion: Bool = false,
        completion: @escaping (VerdictFrame) -> Void
    ) {
        guard !isQuestion, let gate = router.forwarder?.gate, gate.isClosed, deferredBytes < Self.maximumDeferredBytes
        else { return admit(bytes, from: identity, isQuestion, completion) }
        // Mostly the gate opens after one round trip, and a refusal would cost the sender a backoff.
        deferredBytes += max(bytes.count, Self.waitingBytes)
        gate.wait(atMost: .seconds(2)) { [self] in
            deferredBytes -= max(bytes.count, Self.waitingBytes)
            admit(bytes, from: identity, isQuestion, completion)
        }
    }

    private func admit(
        _ bytes: [UInt8],
        from identity: CertificateIdentity,
        _ isQuestion: Bool,
        _ completion: @escaping (VerdictFrame) -> Void
    ) {
        if isQuestion {
            router.context.statistics.peers.questions += 1
        } else {
            router.context.statistics.peers.frames += 1
        }
        guard let node = NodeIdentity(identity, trustDomain: settings.trustDomain) else {
            let name = identity.uris.first ?? "a certificate without a URI"
            let text = "\(name) is not a node of \(settings.trustDomain)."
            return refuse(VerdictFrame(status: .notANode, message: text), peer: name, isQuestion, completion)
        }
        guard router.isServing, router.context.duplicates.isReady else {
            let refusal = VerdictFrame(status: .notServing, message: "starting or stopping")
            return refuse(refusal, peer: "", isQuestion, completion)
        }
        guard isQuestion || !router.isDraining else {
            return refuse(VerdictFrame(status: .notServing, message: "draining"), peer: "", isQuestion, completion)
        }
        var completion: (VerdictFrame) -> Void = completion
        let frame: ForwardFrame
        do throws(FrameError) {
            var plain: [UInt8] = try decompressed(bytes)
            if SharedFrame.isShared(plain) {
                let shared: SharedFrame = try SharedFrame(plain, limits: settings.limits)
                guard let releasing = reserve(shared, from: node, until: completion) else {
                    return throttle(entries: shared.entries, isQuestion, completion)
                }
                completion = releasing
                plain = try shared.expanded()
            }
            frame = try ForwardFrame(decoding: plain, limits: settings.limits)
        } catch {
            return refuse(VerdictFrame(refusing: error, pressure: pressure), peer: node.uri, isQuestion, completion)
        }
        schedule(frame, from: node, identity, isQuestion, completion)
    }

    /// Reserves the memory for expanding a frame. The result releases it and responds; nil if there is no memory.
    private func reserve(_ frame: SharedFrame, from node: NodeIdentity, until respond: @escaping (VerdictFrame) -> Void)
        -> ((VerdictFrame) -> Void)?
    {
        let sender: CellIdentity = payer(for: CellIdentity(of: node))
        let bytes: Int = frame.expandedBytes
        guard !router.context.ledger.memory.isShort, expandedFrames.reserve(bytes, for: sender) else { return nil }
        return { [self] verdicts in
            expandedFrames.release(bytes, of: sender)
            respond(verdicts)
        }
    }

    /// Asks the sender to repeat all entries of a frame that was not read.
    private func throttle(entries: Int, _ isQuestion: Bool, _ completion: @escaping (VerdictFrame) -> Void) {
        let verdict: PeerVerdict = .throttled(retryAfter: settings.retryAfter)
        if !isQuestion {
            router.context.statistics.peers.entries += UInt64(entries)
            router.context.statistics.peers.verdicts[verdict.kind, default: 0] += UInt64(entries)
        }
        answer(VerdictFrame(verdicts: Array(repeating: verdict, count: entries)), behind: nil, completion)
    }

    /// Runs a frame now, or in the turn of the account that it is for.
    private func schedule(
        _ frame: ForwardFrame,
        from node: NodeIdentity,
        _ identity: CertificateIdentity,
        _ isQuestion: Bool,
        _ completion: @escaping (VerdictFrame) -> Void
    ) {
        guard !isQuestion || frame.items.count <= PeerPath.maximumQuestions else {
            let text = "a question about \(frame.items.count) events"
            let refusal = VerdictFrame(refusing: FrameError(.tooLarge, text), pressure: pressure)
            return refuse(refusal, peer: node.uri, isQuestion, completion)
        }
        let runs = runs(of: frame.items)
        let take = { [self] in
            run(frame, in: runs, from: node, scope: scopes.scope(of: identity), isQuestion, completion)
        }
        // A frame for several accounts must not wait for the turn of one of them.
        guard let owner = runs.first?.owner, runs.allSatisfy({ $0.owner == owner }) else { return take() }
        let turns = router.clock.turns
        guard turns.isShared, owner != .node, !turns.mayRun(owner), deferredBytes < Self.maximumDeferredBytes else {
            return turns.run(for: owner, as: PeerBatch.work, take)
        }
        let size = frame.items.reduce(0) { sum, item in
            guard case .entry(let entry) = item else { return sum + Self.waitingBytes }
            return sum + max(entry.content.count, Self.waitingBytes)
        }
        deferredBytes += size
        router.clock.yield(for: owner, as: PeerBatch.work) { [self] in
            deferredBytes -= size
            guard !router.isServing || (router.isDraining && !isQuestion) else { return take() }
            refuse(VerdictFrame(status: .notServing, message: "stopping or draining"), peer: "", isQuestion, completion)
        }
    }

    /// Divides the entries of a frame by the accounts that they are for. Those for no account of this cell are the node's work.
    private func runs(of items: [ForwardFrame.Item]) -> [PeerBatch.Run] {
        var runs: [PeerBatch.Run] = []
        var destination: String?
        for (index, item) in items.enumerated() {
            var owner = runs.last?.owner ?? .node
            if case .entry(let entry) = item, entry.bus != destination {
                destination = entry.bus
                let account = ARN(entry.bus).flatMap { AccountID($0.account) }
                owner = .account(account.flatMap { router.context.hosts($0) ? $0 : nil })
            }
            if runs.last?.owner == owner { runs[runs.count - 1].count += 1 } else { runs.append((owner, index, 1)) }
        }
        return runs
    }

    private func run(
        _ frame: ForwardFrame,
        in runs: [PeerBatch.Run],
        from node: NodeIdentity,
        scope: AccountScope,
        _ isQuestion: Bool,
        _ completion: @escaping (VerdictFrame) -> Void
    ) {
        let batch = { [self] in
            PeerBatch(
                receiver: self,
                authority: PeerAuthority(
                    node: node,
                    scope: scope,
                    organizations: frame.organizations,
                    trustDomain: settings.trustDomain
                ),
                origin: frame.origin,
                count: frame.items.count,
                isQuestion: isQuestion,
                completion: completion
            )
        }
        guard !isQuestion, frame.items.contains(where: \.isOrdered) else { return batch().run(frame.items, in: runs) }
        order.inTurn(of: CellIdentity(of: node)) { end in
            let batch = batch()
            batch.onVerdicts = end
            batch.run(frame.items, in: runs)
        }
    }

    /// Answers a frame, with a delay if a target of its events is behind.
    func answer(_ frame: VerdictFrame, behind target: UInt64?, _ completion: @escaping (VerdictFrame) -> Void) {
        let send = { [self] in
            var frame = frame
            frame.pressure = pressure
            completion(frame)
        }
        if let target { held.hold(for: target, send) } else { send() }
    }

    private func decompressed(_ bytes: [UInt8]) throws(FrameError) -> [UInt8] {
        guard let compressor, ForwardFrame.isCompressed(bytes) else { return bytes }
        router.context.statistics.peers.compressedFrames += 1
        return try ForwardFrame.expanded(bytes, by: compressor, limits: settings.limits)
    }

    private func encode(_ answer: VerdictFrame) -> [UInt8] {
        var answer = answer
        answer.takesCompressed = compressor != nil
        return answer.encoded(limits: settings.limits)
    }

    private func refuse(
        _ answer: VerdictFrame,
        peer: String,
        _ isQuestion: Bool,
        _ completion: (VerdictFrame) -> Void
    ) {
        if !isQuestion {
            router.context.statistics.peers.refusedFrames += 1
            if !peer.isEmpty { router.context.notice(.peerRefused(peer: peer, account: "", reason: answer.message)) }
        }
        var answer = answer
        answer.pressure = pressure
        completion(answer)
    }

    /// How much of the intake is in use, from 0 (idle) to 255 (full).
    public var pressure: UInt8 {
        if router.context.store.statistics.isFull { return .max }
        let waiting = max(
            Double(router.context.appending.bytes) / Double(max(1, router.context.settings.appendingBytes)),
            Double(router.targets.delivery.pendingBytes)
                / Double(max(1, router.context.settings.delivery.pendingBytes))
        )
        return UInt8(min(255, waiting * 255))
    }
}

extension PeerReceiver: HTTPRequestHandler {
    /// Answers ``PeerPath/events`` and ``PeerPath/explain``; the body is an encoded frame in both directions.
    public func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if request.target == PeerPath.move {
            return migration.answer(request, reply, trustDomain: settings.trustDomain)
        }
        let isQuestion = request.target == PeerPath.explain
        guard isQuestion || request.target == PeerPath.events else { return reply.send(HTTPResponse(status: 404)) }
        guard request.method == "POST" else {
            return reply.send(HTTPResponse(status: 405, headers: [HTTPField("allow", "POST")]))
        }
        guard let identity = request.connection.clientIdentity else {
            return reply.send(HTTPResponse(status: 403, body: Array("a client certificate is needed".utf8)))
        }
        if case .bodyTooLarge(let limit)? = request.fault {
            let error = FrameError(.tooLarge, "a frame of more than \(limit) bytes")
            return reply.send(response(VerdictFrame(refusing: error, pressure: pressure)))
        }
        if isQuestion {
            let respond = { (body: [UInt8]) in reply.send(HTTPResponse(status: 200, body: body)) }
            if takeCall(request.body, from: identity, completion: respond) { return }
        }
        handle(request.body, from: identity, isQuestion: isQuestion) { [self] in reply.send(response($0)) }
    }

    private func response(_ answer: VerdictFrame) -> HTTPResponse {
        let status =
            switch answer.status {
            case .answered: 200
            case .unsupportedVersion, .malformed: 400
            case .notANode: 403
            case .tooLarge: 413
            case .notServing: 503
            }
        let type = HTTPField("content-type", "application/octet-stream")
        return HTTPResponse(status: status, headers: [type], body: encode(answer))
    }
}
