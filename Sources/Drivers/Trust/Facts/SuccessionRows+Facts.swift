import Certificates
import JSONRecords
import Membership
import SansIO
import StorePorts

package typealias SuccessionRelay = FactRelay<SuccessionRows>

extension SuccessionRows: FactSet {
    /// Its sender may be anonymous, or superseded.
    package struct Message: JSONRecord, Sendable {
        /// That of the sender.
        var incarnation: Incarnation
        /// Of the successions that the sender has, by cell.
        var versions: [String: CellSuccession.Version]
        /// Some that the receiver lacks.
        var offers: [CellSuccession]
        /// See ``SuccessionRows/names``; nil if there are none.
        var names: [String]?
    }

    package static let kind: FactKind = FactKind(
        path: "/peer/v1/successions",
        prefix: prefix,
        timeout: .seconds(30),
        needsConfirmation: false,
        refusalMessage: "a succession is refused"
    )
    /// For the cells of sites and edges. Those with the trust domain as their authority always fit.
    static let maximumCells: Int = 4_096
    private static let maximumOffers: Int = 8

    package init(in context: FactContext) { self.init() }

    package mutating func load(_ entries: [ConfigurationEntry], in context: FactContext) throws -> SuccessionRows {
        self = try SuccessionRows(entries)
        return self
    }

    package var image: SuccessionRows {
        var image: SuccessionRows = self
        image.withheld = []
        image.names = []
        return image
    }

    package mutating func enforce(in context: FactContext) {
        // New connections obey the table even then, so the rows must be stored.
        do { try context.trust.enforce(table) } catch {
            context.log.error("open connections of a superseded cell stay open", ["error": "\(error)"])
        }
    }

    /// Standby addresses alone matter only to the nodes that talk to their cell, so others do not pass them on.
    private var offered: [CellSuccession] {
        [successor ?? own].compactMap { $0 } + relocated.filter { !withheld.contains($0) }
    }

    /// In order.
    var relocated: [CellSuccession] { others.values.filter(\.isRelocated).sorted { $0.cell < $1.cell } }

    /// Stops passing on those whose certificates have expired, or are no longer trusted.
    mutating func withholdUnverifiable(in context: FactContext, now: Timestamp) {
        withheld = relocated.filter { !$0.isVerifiable(in: context, now: now) }
    }

    package var digest: String? {
        let lines: [String] = offered.map { "\($0.cell) \($0.incarnation) \($0.time)" }.sorted()
        guard !lines.isEmpty else { return nil }
        return Hexadecimal.text(Digest.sha256(Array(lines.joined(separator: "\n").utf8)).prefix(16))
    }

    private func versions(in context: FactContext) -> [String: CellSuccession.Version] {
        var versions: [String: CellSuccession.Version] = others.mapValues(\.version)
        versions[context.cell.description] = (successor ?? own)?.version
        return versions
    }

    private static func isNews(_ succession: CellSuccession, to versions: [String: CellSuccession.Version]) -> Bool {
        versions[succession.cell].map { $0 < succession.version } ?? true
    }

    package func message(for theirs: Message?, in context: FactContext, using generator: inout SeededGenerator)
        -> Message
    {
        let lacking: [CellSuccession] =
            theirs.map { theirs in offered.filter { Self.isNews($0, to: theirs.versions) } } ?? []
        let offers: [CellSuccession] = Array(lacking.shuffled(using: &generator).prefix(Self.maximumOffers))
        return Message(
            incarnation: incarnation,
            versions: versions(in: context),
            offers: offers,
            names: names.isEmpty ? nil : names
        )
    }

    package func news(in message: Message, in context: FactContext) -> [CellSuccession] {
        guard !message.offers.isEmpty else { return [] }
        let versions: [String: CellSuccession.Version] = versions(in: context)
        return message.offers.prefix(Self.maximumOffers).filter {
            Self.isNews($0, to: versions) && $0.identity.map(context.retired.contains) != true
        }
    }

    package mutating func accept(_ offer: CellSuccession, in context: FactContext, now: Timestamp) throws {
        try offer.verify(
            with: context.trust,
            certificates: context.certificates,
            trustDomain: context.trustDomain,
            now: now
        )
        if offer.cell == context.cell.description {
            if offer.incarnation > successor?.incarnation ?? incarnation { successor = offer }
        } else if let known = others[offer.cell] {
            if known.version < offer.version { others[offer.cell] = offer }
        } else if others.count < Self.maximumCells || offer.identity?.authority == context.trustDomain {
            others[offer.cell] = offer
        } else {
            throw JoinFailure("there is no capacity for the succession of \(offer.cell)")
        }
    }

    package func agrees(with response: Message, in context: FactContext) -> Bool {
        response.offers.count < Self.maximumOffers && !offered.contains { Self.isNews($0, to: response.versions) }
    }

    package static func incarnation(in message: Message) -> Incarnation? { message.incarnation }

    package static func names(in message: Message) -> [String] { message.names ?? [] }
}
