/// A known reason why events do not reach another cell, among the lines that describe that cell. Tenants see it, so it names no address.
package struct LinkObstacle: Equatable, Sendable {
    package var problem: String
    package var remedy: String

    private static let heading: String = "the cause: "
    private static let separator: String = ". What to do: "

    package init(_ problem: String, remedy: String) { (self.problem, self.remedy) = (problem, remedy) }

    /// Nil for any other line.
    package init?(line: String) {
        let parts = line.dropFirst(Self.heading.count).split(separator: Self.separator, maxSplits: 1)
        guard line.hasPrefix(Self.heading), parts.count == 2 else { return nil }
        self.init(String(parts[0]), remedy: String(parts[1]))
    }

    package var line: String { Self.heading + problem + Self.separator + remedy }
}
