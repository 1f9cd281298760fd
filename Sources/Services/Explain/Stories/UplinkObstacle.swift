/// The line of a cell's description that says what on this edge prevents its uplink, and how to correct that.
package enum UplinkObstacle {
    package static let prefix: String = "this edge has no uplink: "

    static func text(in lines: [String]) -> String? {
        lines.first { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) }
    }
}
