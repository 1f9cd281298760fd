import AWSWire
import Accounting
import Authorization
import Cluster
import EventModel
import PeerProtocol
import Router
import SansIO

/// One call on its way to the cell of its resource: its upload, its rounds of questions, and the parts of its result.
///
/// It is sent again only if it cannot have had an effect: it did not arrive, it only reads, or the other cell has asked for that.
final class RemoteCall {
    struct Reference {
        weak var call: RemoteCall?
    }

    private static let timeout: Duration = .seconds(10)
    /// Ten messages of the largest size, in which JSON escapes every byte.
    private static let maximumResultBytes: Int = 32 << 20
    /// One round finds the questions of all checks, unless an answer leads to others. Each question of a handler takes one.
    private static let maximumRounds: Int = 8

    private let client: RemoteOperationClient
    private let operation: ServiceOperation
    private let access: ForeignAccess
    private let respond: Respond
    /// With all its fields.
    private let call: APICall
    private var request: RemoteOperation
    /// The value of the detached field, until its upload begins.
    private var payload: String?
    private var rounds: Int = 0
    private var result: [UInt8] = []
    private var resultMemory: MemoryReservation?
    private var isCancelled: Bool = false
    private var hasClientEnded: Bool = false
    /// Its number among the client's waiting calls.
    private var number: UInt64?

    private var router: EventRouter { client.router }
    private var owner: AccountID { access.resource.account }
    private var id: [UInt8] { Array(call.requestID.utf8) }

    init(
        _ request: RemoteOperation,
        of operation: ServiceOperation,
        _ access: ForeignAccess,
        client: RemoteOperationClient,
        respond: @escaping Respond
    ) {
        self.request = request
        self.operation = operation
        self.access = access
        self.client = client
        self.respond = respond
        call = request.call
    }

    deinit {
        guard let number else { return }
        client.waiting[call.caller.account]?[number] = nil
        if client.waiting[call.caller.account]?.isEmpty == true { client.waiting[call.caller.account] = nil }
    }

    /// For a client that has ended its side of the connection, or whose policies have changed.
    func stopWaiting() {
        hasClientEnded = true
        endWait()
    }

    private func watch() {
        client.lastNumber += 1
        number = client.lastNumber
        client.waiting[call.caller.account, default: [:]][client.lastNumber] = Reference(call: self)
    }

    func begin() {
        guard router.context.isRemote(owner) else { return runHere() }
        if access.wait > .zero {
            watch()
            // Otherwise the long poll of a client that has gone would hide the next message.
            call.onClientEnd { [weak self] in self?.stopWaiting() }
            call.onCancel { [weak self] in
                self?.isCancelled = true
                self?.endWait()
            }
        }
        sendRequest()
    }

    private func runHere() { operation.run(call.routedHere(note: request.note), respond) }

    private func endWait() { send(client.methods.endWait, id) { _ in } }

    private func send(
        _ method: String,
        _ body: [UInt8],
        wait: Duration = .zero,
        isIdempotent: Bool = false,
        completion: @escaping (Result<[UInt8], CallFailure>) -> Void
    ) {
        guard let forwarder = router.forwarder else {
            preconditionFailure("only a node with peers has remote accounts")
        }
        let frame: CallFrame = CallFrame(method: method, account: owner, source: call.caller.account, body: body)
        forwarder.call(frame, timeout: Self.timeout + wait, isIdempotent: isIdempotent) { [self] response in
            if !isCancelled { completion(response) }
        }
    }

    private func sendRequest() {
        guard router.context.isRemote(owner) else { return runHere() }
        rounds += 1
        guard rounds <= Self.maximumRounds else {
            let text: String = "The cell of account \(owner) keeps asking about the caller's policies. Try again."
            return respond(.failure(AWSError(.serviceUnavailable, text)))
        }
        guard let body = encodedRequest() else { return respond(.failure(Self.tooLarge)) }
        let method: String = request.detached == nil ? client.methods.run : client.methods.runLarge
        send(method, body, wait: access.wait, isIdempotent: operation.isRead) { [self] response in
            switch response {
            case .success(let part): receive(part)
            case .failure(let failure): fail(failure)
            }
        }
    }

    /// Detaches the payload if the request needs that; nil if it exceeds a frame even then.
    private func encodedRequest() -> [UInt8]? {
        let limit: Int = CallFrame.maximumBodyBytes
        var input: JSONObject = request.call.input
        let largest: JSONObject.Member? = input.members.max { Self.size(of: $0) < Self.size(of: $1) }
        if largest.map({ Self.size(of: $0) }) ?? 0 <= limit {
            let body: [UInt8] = request.encoded(by: router.decider)
            if body.count <= limit { return body }
        }
        guard request.detached == nil, let largest, operation.hasPayload(in: largest.key),
            (1...RemoteOperation.maximumDetachedBytes).contains(Self.size(of: largest))
        else { return nil }
        input[largest.key] = nil
        payload = largest.value.string
        request.detached = RemoteOperation.Detached(field: largest.key, bytes: Self.size(of: largest))
        request.call = request.call.with(input: input)
        return encodedRequest()
    }

    private static func size(of member: JSONObject.Member) -> Int { member.value.string?.utf8.count ?? 0 }

    private static var tooLarge: AWSError {
        let text: String = "A request for another cell can have at most \(CallFrame.maximumBodyBytes) bytes as JSON."
        return AWSError(.requestTooLarge, text)
    }

    private func receive(_ part: [UInt8]) {
        client.absent.noteResponse(of: owner, now: router.context.clock.now)
        switch part.first.flatMap({ RemoteOperation.Marker(rawValue: $0) }) {
        case .key?: check(key: RemoteKeyCheck(part))
        case .questions?:
            CallerSide(call: call, router: router).answer(RemoteOperation.questions(part) ?? []) { [self] answers in
                guard !isCancelled else { return }
                guard let answers else { return respond(.failure(unreadable)) }
                request.answers += answers
                sendRequest()
            }
        case .upload?:
            guard let text = payload.take() else {
                let text: String = "The cell of account \(owner) has lost the payload. Try again."
                return respond(.failure(AWSError(.serviceUnavailable, text)))
            }
            upload(text, from: 0)
        case .part?, .lastPart?, nil: collect(part)
        }
    }

    private func check(key: RemoteKeyCheck?) {
        guard request.checkedKey == nil, let key else {
            return respond(.failure(AWSError(.serviceUnavailable, "The key of the queue has changed.")))
        }
        if let error = key.refusal(of: call, access, router: router) { return respond(.failure(error)) }
        request.checkedKey = key.key
        if hasClientEnded {
            var input: JSONObject = request.call.input
            input["WaitTimeSeconds"] = 0
            request.call = request.call.with(input: input)
        }
        sendRequest()
    }

    private func upload(_ text: String, from start: Int) {
        let end: Int = min(start + RemoteOperation.partBytes, text.utf8.count)
        guard start < end else { return sendRequest() }
        var body: [UInt8] = id
        text.utf8.span.extracting(start..<end).withUnsafeBufferPointer { body.append(contentsOf: $0) }
        send(client.methods.upload, body) { [self] response in
            guard case .failure(var failure) = response else { return upload(text, from: end) }
            // The call itself has not been sent.
            failure.mayHaveArrived = false
            fail(failure)
        }
    }

    private func collect(_ part: [UInt8]) {
        result += part.dropFirst()
        guard part.first == RemoteOperation.Marker.part.rawValue, part.count > 1 << 20,
            result.count < Self.maximumResultBytes
        else { return respond(RemoteOperation.result(result, of: operation) ?? .failure(unreadable)) }
        resultMemory = resultMemory ?? client.front?.ledger.memory[call.caller.account].charge(0, for: .responses)
        guard resultMemory?.grow(to: result.count + RemoteOperation.partBytes) == true else {
            return respond(.failure(lost("Account \(call.caller.account) has no memory for another large response.")))
        }
        send(client.methods.more, id) { [self] response in
            switch response {
            case .success(let next): collect(next)
            case .failure(let failure): respond(.failure(lost(failure.message)))
            }
        }
    }

    private func fail(_ failure: CallFailure) {
        if failure.mayHaveArrived, !operation.isRead { return respond(.failure(lost(failure.message))) }
        // The owner has moved into this cell. Or nobody hosts it, and the operation has its own error for a missing resource.
        // The policy engine refuses what a removed account has left here.
        if !router.context.isRemote(owner) || failure.code == .noRoute && isOwnerAbsent { return runHere() }
        guard failure.code == .unsupported else {
            return respond(.failure(AWSError(.serviceUnavailable, failure.message)))
        }
        let text: String =
            "The cell of account \(owner) runs a release without \(client.methods.service):\(request.name) for callers "
            + "of other cells. Upgrade that cell."
        respond(.failure(AWSError(.unsupported, text)))
    }

    private var isOwnerAbsent: Bool {
        let clock: any ClockPort = router.context.clock
        return client.absent.contains(owner, now: clock.now, uptime: clock.uptime)
            && router.forwarder?.mayBeAway(owner) == false
    }

    private var unreadable: AWSError {
        AWSError(.outcomeUnknown, "The response of the cell of account \(owner) cannot be read.")
    }

    private func lost(_ cause: String) -> AWSError {
        let text: String = "The cell of account \(owner) did not respond; the call may have taken effect."
        return AWSError(.outcomeUnknown, "\(text) \(cause)")
    }
}
