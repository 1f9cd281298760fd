/// An organization such as `o-acme`, or a path in it such as `o-acme/r-1/ou-2`, with or without its last slash.
package struct TypedOrganization: Equatable, Sendable {
    private static let maximumBytes: Int = 512

    /// The organization, and then the steps of the path.
    package let names: [String]

    /// Nil for other texts, and for those with wildcards.
    package init?(_ text: String) {
        let isVisible: (UInt8) -> Bool = { $0 > 0x20 && $0 < 0x7F && !"*?,".utf8.contains($0) }
        guard text.utf8.count <= Self.maximumBytes, text.utf8.starts(with: "o-".utf8), text.utf8.allSatisfy(isVisible)
        else { return nil }
        var parts: [Substring] = text.split(separator: "/", omittingEmptySubsequences: false)
        if parts.count > 1, parts.last?.isEmpty == true { parts.removeLast() }
        guard parts[0].utf8.count > 2, !parts.contains(where: \.isEmpty) else { return nil }
        names = parts.map(String.init)
    }

    package var id: String { names[0] }

    /// With a slash at its end, also for a whole organization.
    package var path: String { names.joined(separator: "/") + "/" }

    /// Whether it has only letters, digits, hyphens and underscores, as that of a guardrail must.
    package var isPlain: Bool {
        names.allSatisfy { name in name.allSatisfy { $0.isLetter || $0.isNumber || $0 == "-" || $0 == "_" } }
    }
}
