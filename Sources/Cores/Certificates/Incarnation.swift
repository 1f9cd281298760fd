import SansIO

/// One life of a cell. Each promotion of a backup begins a higher one, and of two with the same epoch the random ID decides.
package struct Incarnation: Codable, Hashable, Comparable, Sendable, CustomStringConvertible {
    package var epoch: UInt64
    package var id: UInt64

    /// That of a cell that was never promoted.
    package static let first: Incarnation = Incarnation(epoch: 0, id: 0)

    package init(epoch: UInt64, id: UInt64) { (self.epoch, self.id) = (epoch, id) }

    /// `EPOCH-ID`, the ID as 16 hexadecimal digits.
    package var description: String { "\(epoch)-\(Hexadecimal.text(id))" }

    package static func < (left: Incarnation, right: Incarnation) -> Bool {
        (left.epoch, left.id) < (right.epoch, right.id)
    }
}

/// The incarnations that a node knows. Every link between nodes is a TLS session, also through a relay, so the handshake is where
/// each end states its own incarnation and refuses a superseded one.
package struct IncarnationTable: Equatable, Sendable {
    /// What this node states.
    package var own: Incarnation = .first
    /// The highest ones of other cells, by the part of their nodes' URIs before the node's name.
    package var others: [String: Incarnation] = [:]
    /// The hosts at which other cells may be after a promotion, by `authority/cell`.
    package var hosts: [String: [String]] = [:]

    package init() {}
}
