import AccessPolicy
import Certificates
import EventModel
import JSONRecords
import SansIO

/// The latest statement about each subject that a node knows, and the guardrails and organizations that follow from them.
package struct GuardrailBook: StatementBook, Sendable {
    /// The beginning of a statement's key.
    enum Kind: String, CaseIterable {
        case guardrail = "guardrail/"
        /// The operator's word on one account.
        case declaration = "account/"
        /// The accounts of one cell.
        case cell = "cell/"
        /// The accounts of edges that end with the same two digits.
        case edges = "edges/"
        /// What an edge has been told of the accounts that it has asked about. It stays on the edge.
        case excerpt = "excerpt/"

        /// Nil for the key of a later release. Such a statement is only passed on.
        init?(of key: String) {
            guard let kind = Self.allCases.first(where: { key.hasPrefix($0.rawValue) }) else { return nil }
            self = kind
        }

        func key(_ name: String) -> String { rawValue + name }
        func name(in key: String) -> String { String(key.dropFirst(rawValue.count)) }
    }

    /// A statement with its parsed body.
    struct Entry: Sendable {
        let statement: RegistryStatement
        let kind: Kind?
        private(set) var guardrail: Guardrail?
        private(set) var places: [AccountID: AccountPlace] = [:]

        init(_ statement: RegistryStatement) throws(JoinFailure) {
            self.statement = statement
            kind = Kind(of: statement.key)
            let malformed: JoinFailure = JoinFailure("a statement of the registry is malformed")
            guard statement.isWellFormed else { throw malformed }
            guard let kind, let body = statement.body else { return }
            if kind == .guardrail {
                guard let record = GuardrailRecord(untrustedJSON: Array(body.utf8)) else { throw malformed }
                let attachments: [Guardrail.Attachment] = record.attachments.compactMap { Guardrail.Attachment($0) }
                guard attachments.count == record.attachments.count else { throw malformed }
                guardrail = Guardrail(
                    name: kind.name(in: statement.key),
                    attachments: attachments,
                    document: record.policy
                )
                guardrail?.bindsOwnWorkAsRoot = record.version == nil
            } else {
                guard let list = PlaceList(untrustedJSON: Array(body.utf8)) else { throw malformed }
                places = list.places
            }
        }
    }

    /// By key. Those of removed subjects stay, so that no node brings an earlier version back.
    private(set) var known: [String: Entry] = [:]
    package private(set) var guardrails: GuardrailSet = GuardrailSet()
    /// What the operator has said about accounts of which the registry knows nothing.
    package private(set) var declared: [AccountID: AccountPlace] = [:]
    /// What the registry says. An account on which two cells disagree is unknown.
    package private(set) var places: [AccountID: AccountPlace] = [:]
    /// Those of the signed statements.
    private(set) var versions: [String: RegistryStatement.Version] = [:]
    package private(set) var digest: String?
    /// The keys of the guardrails, by account and by organization.
    private var attached: [Guardrail.Attachment: [String]] = [:]
    private var isIndexed: Bool = true

    static let excerptKey: String = Kind.excerpt.key("own")
    /// The most names of guardrails and declared accounts, including the removed ones.
    static let maximumSubjects: Int = 4_096
    /// All guardrails must fit into one message.
    private static let maximumGuardrailBytes: Int = 3 << 20

    init() {}

    subscript(key: String) -> RegistryStatement? { known[key]?.statement }

    /// In the order of their keys.
    func entries(_ kind: Kind) -> [Entry] {
        known.values.filter { $0.kind == kind }.sorted { $0.statement.key < $1.statement.key }
    }

    /// The guardrails that are attached to one of these accounts, or to any part of their organization, in order.
    func statements(concerning accounts: [AccountID], in organization: String?) -> [RegistryStatement] {
        assert(isIndexed, "a book in force is indexed")
        guard !attached.isEmpty else { return [] }
        var subjects: [Guardrail.Attachment] = accounts.map(Guardrail.Attachment.account)
        if let organization { subjects.append(.organization(organization)) }
        return Set(subjects.flatMap { attached[$0] ?? [] }).sorted().compactMap { self[$0] }
    }

    /// Adds a statement that is trusted, unless it is outdated. A signed one replaces one from the cell's time on its own.
    mutating func insert(_ statement: RegistryStatement) throws(JoinFailure) {
        if let former = self[statement.key], former.version >= statement.version,
            former.authority != nil || statement.authority == nil
        {
            return
        }
        known[statement.key] = try Entry(statement)
        isIndexed = false
    }

    /// Drops a statement that no other node has from this one.
    mutating func forget(_ key: String) {
        if known.removeValue(forKey: key) != nil { isIndexed = false }
    }

    /// Throws if an operator's change has exceeded a limit. A restore may have done that before, so only growth counts.
    func checkLimits(since former: GuardrailBook) throws(JoinFailure) {
        let now: Usage = usage
        let before: Usage = former.usage
        if now.guardrails > max(GuardrailSet.maximumCount, before.guardrails) {
            throw JoinFailure("there can be at most \(GuardrailSet.maximumCount) guardrails")
        }
        if now.bytes > max(Self.maximumGuardrailBytes, before.bytes) {
            throw JoinFailure("all guardrails together can have at most \(Self.maximumGuardrailBytes >> 20) MiB")
        }
        if now.subjects > max(Self.maximumSubjects, before.subjects) {
            throw JoinFailure(
                "guardrails and declared accounts can have at most \(Self.maximumSubjects) names, including removed ones; "
                    + "use a former name again"
            )
        }
    }

    private struct Usage {
        let guardrails: Int
        let bytes: Int
        let subjects: Int
    }

    private var usage: Usage {
        let present: [Entry] = known.values.filter { $0.guardrail != nil }
        return Usage(
            guardrails: present.count,
            bytes: present.reduce(0) { $0 + $1.statement.jsonBytes.count },
            subjects: known.values.count { $0.kind == .guardrail || $0.kind == .declaration }
        )
    }

    /// Brings all that follows from the statements up to date.
    mutating func index() {
        guard !isIndexed else { return }
        isIndexed = true
        guardrails = GuardrailSet(known.values.compactMap(\.guardrail))
        attached = [:]
        for guardrail in guardrails.guardrails {
            for subject in Set(guardrail.attachments.map(Self.whole)) {
                attached[subject, default: []].append(Kind.guardrail.key(guardrail.name))
            }
        }
        declared = merged(.declaration)
        // An edge's record keeps an account for a while after it has moved to a cell.
        places = merged(.cell).merging(merged(.edges)) { first, _ in first }
            .merging(merged(.excerpt)) { first, _ in first }
        let signed: [RegistryStatement] = known.values.map(\.statement).filter { $0.authority != nil }
        versions = Dictionary(uniqueKeysWithValues: signed.map { ($0.key, $0.version) })
        let lines: [String] = signed.map(\.summary).sorted()
        digest = lines.isEmpty ? nil : RegistryStatement.digest(of: lines.joined(separator: "\n"))
    }

    private static func whole(_ attachment: Guardrail.Attachment) -> Guardrail.Attachment {
        guard case .path(let path) = attachment else { return attachment }
        return .organization(String(path.prefix { $0 != "/" }))
    }

    private func merged(_ kind: Kind) -> [AccountID: AccountPlace] {
        entries(kind).reduce(into: [:]) { all, entry in all.merge(entry.places) { $0 == $1 ? $0 : .unknown } }
    }
}

/// The body of a guardrail's statement.
struct GuardrailRecord: JSONRecord, Sendable {
    let attachments: [String]
    let policy: String
    /// Absent in the records of format 5.
    let version: Int?

    init(_ guardrail: Guardrail) {
        attachments = guardrail.attachments.map(\.description)
        policy = guardrail.document
        version = guardrail.bindsOwnWorkAsRoot ? nil : 2
    }

    var body: String { String(decoding: jsonBytes, as: UTF8.self) }
}
