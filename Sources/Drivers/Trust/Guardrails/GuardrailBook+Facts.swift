import Certificates
import JSONRecords
import SansIO
import StorePorts

extension GuardrailBook: FactSet {
    package struct Message: JSONRecord, Sendable {
        var digest: String?
        /// Of the sender's signed statements. They are sent only once the digests are known to differ.
        var versions: [String: RegistryStatement.Version]?
        /// Some that the receiver lacks.
        var offers: [RegistryStatement] = []
    }

    /// The rows below `leader/` are not encrypted.
    package static let prefix: String = "leader/guardrail/"
    private static let statementPrefix: String = prefix + "of/"
    package static let kind: FactKind = FactKind(
        path: "/peer/v1/guardrails",
        prefix: prefix,
        timeout: .seconds(60),
        needsConfirmation: true,
        refusalMessage: "a guardrail or a list of organizations is refused",
        disagreement: "it has other guardrails or organizations; run `busbar doctor` there",
        needsStorage: true
    )
    /// A message ends with the offer that exceeds this.
    private static let offerBytes: Int = 512 << 10
    private static let maximumOffers: Int = 256

    /// A row without content. Storing it shows that the store takes changes, before anything is signed.
    static var marker: ConfigurationChange { ConfigurationChange(key: prefix + "in-use", value: Array("{}".utf8)) }

    package init(in context: FactContext) { self.init() }

    /// The book in the rows of a store.
    package init(rows: [ConfigurationEntry]) throws {
        self.init()
        try insert(rows: rows)
        index()
    }

    package mutating func load(_ entries: [ConfigurationEntry], in context: FactContext) throws
        -> [String: RegistryStatement.Version]
    {
        try insert(rows: entries)
        return image
    }

    private mutating func insert(rows entries: [ConfigurationEntry]) throws {
        for entry in entries where entry.key.hasPrefix(Self.statementPrefix) {
            do { try insert(RecordCoding.decode(RegistryStatement.self, from: entry.value)) } catch {
                throw StoreError(.corrupt, "the row \(entry.key) is malformed")
            }
        }
    }

    package var image: [String: RegistryStatement.Version] { known.mapValues(\.statement.version) }

    package func changes(from stored: [String: RegistryStatement.Version]) -> [ConfigurationChange] {
        Set(known.keys).union(stored.keys).filter { self[$0]?.version != stored[$0] }.sorted().map {
            ConfigurationChange(key: Self.statementPrefix + $0, value: self[$0]?.jsonBytes)
        }
    }

    package mutating func enforce(in context: FactContext) { index() }

    package func message(for theirs: Message?, in context: FactContext, using generator: inout SeededGenerator)
        -> Message
    {
        guard let theirs, theirs.digest != digest else { return Message(digest: digest) }
        var message: Message = Message(digest: digest, versions: versions)
        guard let held = theirs.versions else { return message }
        let lacking: [String] = versions.filter { key, version in held[key].map { $0 < version } ?? true }.keys.sorted()
        var bytes: Int = 0
        for statement in lacking.shuffled(using: &generator).prefix(Self.maximumOffers).compactMap({ self[$0] })
        where bytes < Self.offerBytes {
            message.offers.append(statement)
            bytes += statement.body?.utf8.count ?? 0
        }
        return message
    }

    package func news(in message: Message, in context: FactContext) -> [RegistryStatement] {
        message.offers.prefix(Self.maximumOffers).filter(isNews)
    }

    func isNews(_ offer: RegistryStatement) -> Bool { versions[offer.key].map { $0 < offer.version } ?? true }

    package mutating func accept(_ offer: RegistryStatement, in context: FactContext, now: Timestamp) throws {
        try offer.verify(
            with: context.trust,
            certificates: context.certificates,
            trustDomain: context.trustDomain,
            now: now
        )
        try insert(offer)
    }

    package func agrees(with response: Message, in context: FactContext) -> Bool { response.digest == digest }

    package static func incarnation(in message: Message) -> Incarnation? { nil }
}
