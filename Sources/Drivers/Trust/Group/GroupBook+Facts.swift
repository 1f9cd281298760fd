import Certificates
import JSONRecords
import SansIO
import StorePorts

extension GroupBook: FactSet {
    package struct Message: JSONRecord, Sendable {
        /// The versions of the sender's statements in one bucket.
        struct Listing: Codable, Sendable {
            var bucket: Int
            var versions: [String: RegistryStatement.Version]
        }

        var digest: String?
        /// Of each bucket. They are sent only once the digests are known to differ.
        var buckets: [String]?
        /// Of some buckets that differ.
        var listings: [Listing]?
        /// Some that the receiver lacks.
        var offers: [RegistryStatement] = []
    }

    /// The rows below `leader/` are not encrypted.
    static let prefix: String = "leader/group/"
    private static let statementPrefix: String = prefix + "of/"
    package static let kind: FactKind = FactKind(
        path: "/peer/v1/group",
        prefix: prefix,
        timeout: .seconds(60),
        needsConfirmation: true,
        refusalMessage: "a statement about the group is refused",
        disagreement: "it has another record; run `busbar doctor` there",
        needsStorage: true
    )
    /// A message ends with the listing or the offer that exceeds these.
    private static let listedVersions: Int = 4_096
    private static let offerBytes: Int = 512 << 10
    private static let maximumOffers: Int = 256

    /// A row without content. Storing it shows that the store takes changes, before anything is signed.
    static var marker: ConfigurationChange { ConfigurationChange(key: prefix + "in-use", value: Array("{}".utf8)) }

    package init(in context: FactContext) { self.init() }

    package mutating func load(_ entries: [ConfigurationEntry], in context: FactContext) throws -> [Bucket] {
        for entry in entries where entry.key.hasPrefix(Self.statementPrefix) {
            do { try insert(RecordCoding.decode(RegistryStatement.self, from: entry.value)) } catch {
                throw StoreError(.corrupt, "the row \(entry.key) is malformed")
            }
        }
        return image
    }

    package var image: [Bucket] { buckets }

    package func changes(from stored: [Bucket]) -> [ConfigurationChange] {
        zip(buckets, stored).filter { $0 != $1 }.flatMap { present, former in
            present.values.filter { $0.version != former[$0.key]?.version }.sorted { $0.key < $1.key }
        }.map { ConfigurationChange(key: Self.statementPrefix + $0.key, value: $0.jsonBytes) }
    }

    package mutating func enforce(in context: FactContext) { index() }

    /// An empty book has one too, so that a restored cell asks the others at once.
    package var digest: String? { RegistryStatement.digest(of: digests.joined(separator: ",")) }

    package func message(for theirs: Message?, in context: FactContext, using generator: inout SeededGenerator)
        -> Message
    {
        var message: Message = Message(digest: digest)
        guard let theirs, theirs.digest != message.digest else { return message }
        message.buckets = digests
        guard let others = theirs.buckets, others.count == Self.bucketCount else { return message }
        var listed: Int = 0
        var listings: [Message.Listing] = []
        for bucket in digests.indices.filter({ digests[$0] != others[$0] }).shuffled(using: &generator)
        where listed < Self.listedVersions {
            listings.append(Message.Listing(bucket: bucket, versions: buckets[bucket].mapValues(\.version)))
            listed += buckets[bucket].count
        }
        message.listings = listings
        var bytes: Int = 0
        for statement in lacking(in: theirs.listings ?? []).shuffled(using: &generator).prefix(Self.maximumOffers)
        where bytes < Self.offerBytes {
            message.offers.append(statement)
            bytes += statement.body?.utf8.count ?? 0
        }
        return message
    }

    private func lacking(in listings: [Message.Listing]) -> [RegistryStatement] {
        listings.prefix(Self.bucketCount).filter { buckets.indices.contains($0.bucket) }.flatMap { listing in
            buckets[listing.bucket].values.filter { own in listing.versions[own.key].map { $0 < own.version } ?? true }
                .sorted { $0.key < $1.key }
        }
    }

    package func news(in message: Message, in context: FactContext) -> [RegistryStatement] {
        message.offers.prefix(Self.maximumOffers).filter { offer in
            self[offer.key].map { $0.version < offer.version } ?? true
        }
    }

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
