import EventModel

/// Tells the nodes of other cells that this release runs beside from older ones.
///
/// A node states its version in gossip. Without gossip, the first frame for a node has the shared form, which a release before 0.5.0
/// refuses without taking an event.
public final class PeerReleases {
    /// The version that a node states in gossip; nil if it is not present there.
    public var statedVersion: (NodeIdentity) -> String? = { _ in nil }
    /// Called once for each older node, with the refusal.
    public var onOutdated: (NodeIdentity, String) -> Void = { _, _ in }

    /// The nodes whose latest response was that of a supported release.
    private var confirmed: Set<NodeIdentity> = []
    private var reported: Set<NodeIdentity> = []

    /// The last release, which is the only other one that this release runs beside.
    public static let oldest: String = "0.6.0"
    /// What an operator must do about an older node.
    public static let remedy: String = "Upgrade it to \(oldest) or later (docs/operations/upgrades.md)."
    private static let maximumNodes: Int = 131_072

    /// Whether a version such as `busbar/0.4.0` is too old. Other texts are not judged.
    public static func isOutdated(_ version: String) -> Bool {
        let parts: [Substring] = version.split(separator: "/").last?.split(separator: ".") ?? []
        let numbers: [Int] = parts.compactMap { Int($0) }
        return numbers.count == 3
            && numbers.lexicographicallyPrecedes(oldest.split(separator: ".").compactMap { Int($0) })
    }

    /// Why a node is refused because of the version that it states; nil if it is not.
    public func refusal(of node: NodeIdentity) -> String? {
        statedVersion(node).map(Self.isOutdated) == true ? report(node) : nil
    }

    func isConfirmed(_ node: NodeIdentity) -> Bool { confirmed.contains(node) }

    /// Notes a response of a supported release.
    func confirm(_ node: NodeIdentity) {
        guard !isConfirmed(node) else { return }
        if confirmed.count >= Self.maximumNodes { confirmed = [] }
        confirmed.insert(node)
        reported.remove(node)
    }

    /// Notes a response of an older release, and returns the refusal.
    func refuse(_ node: NodeIdentity) -> String {
        confirmed.remove(node)
        return report(node)
    }

    private func report(_ node: NodeIdentity) -> String {
        let text: String =
            "Node \(node.node) of cell \(node.cell) runs a release before \(Self.oldest), so events for it wait. \(Self.remedy)"
        if reported.insert(node).inserted { onOutdated(node, text) }
        return text
    }
}
