import Certificates
import JSONRecords
import SansIO
import StorePorts

package typealias RevocationRelay = FactRelay<RevocationSet>

extension RevocationSet: FactSet {
    package struct Message: JSONRecord, Sendable {
        /// Of the lists that the sender has.
        var digests: [String]
        /// One that the receiver lacks.
        var list: String?
    }

    package static let prefix: String = "edge-crl/"
    package static let kind: FactKind = FactKind(
        path: "/peer/v1/revocations",
        prefix: prefix,
        timeout: .seconds(120),
        needsConfirmation: true,
        refusalMessage: "a revocation list of edges is not accepted",
        needsStorage: true
    )

    package init(in context: FactContext) { self.init(using: context.certificates) }

    package mutating func load(_ entries: [ConfigurationEntry], in context: FactContext) throws -> [String] {
        var stored: [String] = []
        for entry in entries.sorted(by: { $0.key < $1.key }) {
            let text: String = String(decoding: entry.value, as: UTF8.self)
            let list: EdgeRevocations = try EdgeRevocations(text, using: context.certificates)
            insert(list)
            stored.append(list.digest)
        }
        return stored
    }

    /// The digests of the lists, in the order of their rows.
    package var image: [String] { lists.map(\.digest) }

    package func changes(from stored: [String]) -> [ConfigurationChange] {
        (0..<max(lists.count, stored.count)).compactMap { index -> ConfigurationChange? in
            let list: EdgeRevocations? = lists.dropFirst(index).first
            guard list?.digest != stored.dropFirst(index).first else { return nil }
            let key: String = Self.prefix + Hexadecimal.text(UInt16(index))
            return ConfigurationChange(key: key, value: list.map { Array($0.text.utf8) })
        }
    }

    package mutating func enforce(in context: FactContext) throws {
        follow(roots: context.trust.roots)
        try context.trust.enforce(relayed: inForce)
    }

    package var digest: String? { digests.isEmpty ? nil : digests.joined() }

    package func message(for theirs: Message?, in context: FactContext, using generator: inout SeededGenerator)
        -> Message
    {
        let lacking: [EdgeRevocations] = current.filter { theirs?.digests.contains($0.digest) == false }
        return Message(digests: digests, list: lacking.randomElement(using: &generator)?.text)
    }

    package func news(in message: Message, in context: FactContext) -> [String] { message.list.map { [$0] } ?? [] }

    package mutating func accept(_ offer: String, in context: FactContext, now: Timestamp) throws {
        try receive(offer, roots: context.trust.roots, now: now)
    }

    package func agrees(with response: Message, in context: FactContext) -> Bool { response.digests == digests }

    package static func incarnation(in message: Message) -> Incarnation? { nil }
}
