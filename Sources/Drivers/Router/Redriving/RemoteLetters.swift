import Authorization
import Cluster
import EventModel
import PeerProtocol
import Queues
import SansIO
import StorePorts

/// Reads and removes dead letters in a queue of another cell, for an operator of the cell that has their rules.
///
/// That cell pulls them, because a queue's cell that could push letters could inject events into any target that names the queue.
/// It gets only the letters of its own accounts, and only if the queue's policy allows their account.
struct RemoteLetters: RemoteLetterQueues {
    /// The next messages of a queue. Those of other accounts have no content.
    struct Page {
        var messages: [QueuedMessage] = []
        /// Higher than the key of every message so far.
        var end: MessageKey
    }

    static let method: String = "deadLetters.page"
    private static let maximumMessages: Int = 200
    private static let pageBytes: UInt64 = 512 << 10

    let context: RouterContext

    func look(
        _ request: LetterRequest,
        completion: @escaping (Result<(messages: [QueuedMessage], end: MessageKey), LetterFault>) -> Void
    ) {
        var fields: JSONObject = ["limit": .integer(request.mostRead), "changes": .bool(!request.action.isView)]
        fields["after"] = request.after.map(Self.json)
        call(request.queue, fields) { result in
            let unreadable = LetterFault(text: "The cell of \(request.queue) sent letters that cannot be read.")
            completion(
                result.flatMap { Page(decoding: $0).map { .success(($0.messages, $0.end)) } ?? .failure(unreadable) }
            )
        }
    }

    /// Completes with the number of letters that were still there.
    func remove(_ keys: [MessageKey], from queue: QueueKey, completion: @escaping (Result<Int, LetterFault>) -> Void) {
        call(queue, ["remove": .array(keys.map(Self.json))]) { completion($0.map { Int($0.first ?? 0) }) }
    }

    private func call(
        _ queue: QueueKey,
        _ fields: JSONObject,
        completion: @escaping (Result<[UInt8], LetterFault>) -> Void
    ) {
        guard let forwarder = context.forwarder else { return completion(.failure(LetterFault(.noSuchQueue, queue))) }
        var fields = fields
        fields["queue"] = .string(queue.description)
        fields["accounts"] = .array(context.catalog.state.accounts.sorted().map { .string($0.description) })
        let body = JSONValue.object(fields).bytes
        let frame = CallFrame(method: Self.method, account: queue.account, source: nil, body: body)
        forwarder.call(frame, timeout: .seconds(4), isIdempotent: true) { result in
            completion(result.mapError { LetterFault(text: "The queue \(queue) is in another cell. \($0.message)") })
        }
    }

    private static func json(_ key: MessageKey) -> JSONValue { .string("\(key.major).\(key.minor)") }

    private static func key(_ value: JSONValue) -> MessageKey? {
        let parts = (value.string ?? "").split(separator: ".").compactMap { UInt64($0) }
        return parts.count == 2 ? MessageKey(major: parts[0], minor: parts[1]) : nil
    }
}

/// The cell of the queue.
extension RemoteLetters {
    func answer(_ body: [UInt8], for owner: AccountID, scope: AccountScope, respond: @escaping (CallResponse) -> Void) {
        guard body.count <= 256 << 10, let fields = JSONObject(untrusted: body),
            let queue = fields["queue"]?.string.flatMap({ ARN($0) }).flatMap({ QueueKey($0) }), queue.account == owner,
            !queue.isKept
        else { return respond(.rejected("The request cannot be read.")) }
        let removed = fields["remove"]?.array?.prefix(Self.maximumMessages).compactMap(Self.key)
        let changes = removed != nil || fields["changes"]?.bool == true
        let actions = ["sqs:ReceiveMessage"] + (changes ? ["sqs:DeleteMessage"] : [])
        let accounts = (fields["accounts"]?.array ?? []).compactMap { $0.string.flatMap { AccountID($0) } }
        let allowed = Set(accounts).filter { scope.covers($0) && allows(actions, on: queue, to: $0) }
        guard !allowed.isEmpty else {
            let needed = actions.joined(separator: " and ")
            return respond(.rejected("It must exist, and its policy must allow \(needed) to the account of the rule."))
        }
        let fail = { (fault: QueueFault) in respond(.rejected(LetterFault(fault, queue).text)) }
        if let removed {
            return context.queues.remove(removed, from: queue) { result in
                switch result {
                case .success(let count): respond(.success([UInt8(count)]))
                case .failure(let fault): fail(fault)
                }
            }
        }
        let end = MessageKey(major: context.store.nextSequence(), minor: 0)
        let limit = min(max(1, fields["limit"]?.integer ?? 1), Self.maximumMessages)
        let after = fields["after"].flatMap(Self.key)
        context.queues.look(into: queue, after: after, limit: limit, bytes: Self.pageBytes) { result in
            switch result {
            case .failure(let fault): fail(fault)
            case .success(var messages):
                for index in messages.indices {
                    let account = StoredLetter(messages[index]).flatMap { ARN($0.rule) }.flatMap {
                        AccountID($0.account)
                    }
                    if account.map(allowed.contains) != true { messages[index].content = nil }
                }
                respond(.success(Page(messages: messages, end: end).encoded))
            }
        }
    }

    private func allows(_ actions: [String], on queue: QueueKey, to account: AccountID) -> Bool {
        let name: String = AccessRequest.Subject.root(of: account).name
        let root: AccessRequest.Subject = .remote(arn: name, session: "", account: account, organization: .unstated)
        let resource = Resolved(queue, in: context.queues).resource
        let work = context.work(of: queue.account)
        return actions.allSatisfy {
            let origin: RequestOrigin = .ownWork(in: queue.region)
            let request: AccessRequest = AccessRequest(subject: root, action: $0, resource: resource, origin: origin)
            return context.decider.decide(request, work: work).isAllowed
        }
    }
}

extension RemoteLetters.Page {
    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendInteger(end.major)
        for message in messages {
            let content = message.content?.encoded ?? []
            bytes.appendInteger(message.key.major)
            bytes.appendInteger(message.key.minor)
            bytes.appendInteger(message.sentAt.milliseconds)
            bytes.append(message.isReceived ? 1 : 0)
            bytes.appendInteger(UInt32(content.count))
            bytes += content
        }
        return bytes
    }

    init?(decoding bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard let last = reader.integer(UInt64.self) else { return nil }
        self.init(end: MessageKey(major: last, minor: 0))
        while reader.remaining > 0 {
            guard let major = reader.integer(UInt64.self), let minor = reader.integer(UInt64.self),
                let time = reader.integer(Int64.self), (0..<1 << 47).contains(time), let received = reader.byte(),
                let count = reader.integer(UInt32.self), let content = reader.range(Int(count))
            else { return nil }
            let message = QueuedMessage(
                key: MessageKey(major: major, minor: minor),
                sentAt: Timestamp(milliseconds: time),
                isReceived: received != 0,
                content: QueueMessageContent(encoded: Array(bytes[content]))
            )
            messages.append(message)
        }
    }
}
