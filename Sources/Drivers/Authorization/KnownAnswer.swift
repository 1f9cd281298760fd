import EventModel
import SansIO

/// A question to the decider. Two are equal if policies cannot tell them apart, given the same resource policy and identities.
struct AskedQuestion: Hashable {
    enum Kind {
        case access
        /// The answer is a denial if fields are hidden.
        case fields
    }

    let kind: Kind
    let request: AccessRequest
    /// The texts of the request as bytes, each after its length. The policy is too long to hash.
    private var bytes: [UInt8] = []
    private var session: ObjectIdentifier?

    init(_ kind: Kind, _ request: AccessRequest) {
        self.kind = kind
        self.request = request
        bytes.reserveCapacity(512)
        add([request.subject.name, request.action, request.resource, request.region ?? ""])
        switch request.subject {
        case .principal: break
        case .role(_, let text, _), .remote(_, let text, _, _), .service(_, let text, _): add([text])
        case .session(_, let issued): session = ObjectIdentifier(issued)
        }
        switch request.origin {
        case .client(let client): add([client.address, client.userAgent, client.referer, client.region])
        case .service(let arn, _): add([arn])
        case .simulation: break
        }
        add(request.resourceAliases)
        add(request.resourceTags.flatMap { [$0.key, $0.value] })
        for list in [request.keys, request.assumedKeys, request.resourceKeys, request.contextAliases] {
            add(count: list.count)
            for entry in list { add([entry.key] + entry.values) }
        }
        bytes.append(request.isFromPoller ? 1 : 0)
        bytes.append(request.hasUnknownAliases ? 1 : 0)
        for flag in [request.needsAllow, request.isInRemoteCell, request.isForAnyEvent, request.region == nil] {
            bytes.append(flag ? 1 : 0)
        }
    }

    /// An estimate of the memory that an answer keeps alive, without the policy.
    var weight: Int { 1_024 + 2 * bytes.count }

    static func == (left: AskedQuestion, right: AskedQuestion) -> Bool {
        guard left.kind == right.kind, left.session == right.session, left.bytes == right.bytes else { return false }
        let one: AccessRequest = left.request
        let other: AccessRequest = right.request
        return one.subject == other.subject && one.hasSameAim(as: other) && one.hasSameContext(as: other)
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(session)
        bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
    }

    private mutating func add(_ texts: [String]) {
        add(count: texts.count)
        for text in texts {
            add(count: text.utf8.count)
            bytes.append(contentsOf: text.utf8)
        }
    }

    private mutating func add(count: Int) { withUnsafeBytes(of: UInt32(count)) { bytes.append(contentsOf: $0) } }
}

/// The answer to an ``AskedQuestion``, with what else it depends on.
struct KnownAnswer {
    let verdict: AccessVerdict
    /// What the decision took from its budget. Each use of the answer takes the same.
    let steps: Int
    let policy: TextKey?
    /// Grows with each change of the identities that the decision has read.
    let revision: UInt64
}

/// Answers that outlive their call. They are grouped by resource, so that its policy counts once however many callers ask.
struct KeptAnswers {
    private struct Key: Hashable {
        let resource: TextKey
        let hasPolicy: Bool

        init(_ request: AccessRequest) {
            resource = TextKey(request.resource)
            hasPolicy = request.policy != nil
        }
    }

    private final class Group {
        /// The resource has the same storage until its policy changes.
        let policy: TextKey?
        var answers: [AskedQuestion: KnownAnswer] = [:]
        var weight: Int

        init(policy: TextKey?) {
            self.policy = policy
            weight = policy?.text.utf8.count ?? 0
        }
    }

    private static let mostOfResource: Int = 256

    private var groups: GenerationCache<Key, Group>

    /// Keeps about twice `bytes`.
    init(bytes: Int) { groups = GenerationCache(limit: bytes) }

    mutating func find(_ question: AskedQuestion) -> KnownAnswer? {
        groups.find(Key(question.request), cost: \.weight)?.answers[question]
    }

    mutating func insert(_ question: AskedQuestion, _ answer: KnownAnswer) {
        let key: Key = Key(question.request)
        var group: Group = Group(policy: answer.policy)
        if let found = groups.find(key, cost: \.weight), found.policy == answer.policy,
            found.answers.count < Self.mostOfResource
        {
            group = found
        }
        if group.answers.updateValue(answer, forKey: question) == nil { group.weight += question.weight }
        groups.insert(key, group, cost: group.weight)
    }
}
