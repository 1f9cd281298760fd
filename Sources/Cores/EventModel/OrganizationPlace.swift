import SansIO

/// The place of an account in an organization, for `aws:PrincipalOrgID` and `aws:PrincipalOrgPaths`.
public struct OrganizationPlace: Hashable, Sendable {
    /// The organization, e.g. `o-a1b2c3`.
    public var id: String
    /// The paths of the account in the organization, e.g. `o-a1b2c3/r-1/ou-1/`.
    public var paths: [String]
    /// Whether another cell has stated further paths, which its certificate does not cover.
    package var hasUnprovenPaths: Bool = false

    /// Creates a place.
    public init(id: String, paths: [String] = []) {
        self.id = id
        self.paths = paths
    }
}

/// The organizations of which a node may say that its accounts belong to them, from the DNS names of its certificate
/// (architecture §6).
///
/// `<organization>.organization.<trust domain>` covers one organization with all its paths. Further labels in front cover
/// only a part of it: `ou-1.r-1.o-a1.organization.<trust domain>` covers `o-a1/r-1/ou-1/` and the paths below.
/// `*.organization.<trust domain>` covers every organization.
public struct OrganizationScope: Hashable, Sendable {
    /// True if the certificate covers every organization.
    public let isEverything: Bool
    /// The covered paths, in byte order and without duplicates; each ends with a slash.
    public let paths: [String]

    /// Creates a scope.
    public init(isEverything: Bool = false, paths: [String] = []) {
        self.isEverything = isEverything
        self.paths = Array(Set(paths)).sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }

    private static let infix = ".organization."

    /// The DNS name that covers an organization.
    public static func name(of organization: String, trustDomain: String) -> String {
        organization + infix + trustDomain
    }

    /// Reads a DNS name in lower case; nil if it names no organization of the trust domain.
    static func path(_ name: String, trustDomain: String) -> String? {
        let suffix = infix + trustDomain
        guard name.hasSuffix(suffix) else { return nil }
        let labels = name.dropLast(suffix.count).split(separator: ".", omittingEmptySubsequences: false)
        guard labels.allSatisfy({ !$0.isEmpty }) else { return nil }
        if labels == ["*"] { return "*" }
        guard let organization = labels.last, organization.hasPrefix("o-"),
            !labels.contains(where: { $0.contains("*") })
        else { return nil }
        return labels.reversed().map { $0 + "/" }.joined()
    }

    /// The part of a place that the certificate covers: the organization, and those of its paths that are covered. Nil if the
    /// organization is not covered.
    public func covered(_ place: OrganizationPlace) -> OrganizationPlace? {
        if isEverything { return place }
        let organization = place.id + "/"
        let first = paths.orderedIndex { $0.utf8.lexicographicallyPrecedes(organization.utf8) }
        guard first < paths.count, paths[first].utf8.starts(with: organization.utf8) else { return nil }
        return OrganizationPlace(id: place.id, paths: place.paths.filter(coversPath))
    }

    /// Whether a path or a part at its beginning is covered. A certificate may name thousands of organizations, so each part is
    /// looked up.
    private func coversPath(_ path: String) -> Bool {
        path.utf8.indices.contains { index in
            guard path.utf8[index] == UInt8(ascii: "/") else { return false }
            let part = path.utf8[...index]
            let place = paths.orderedIndex { $0.utf8.lexicographicallyPrecedes(part) }
            return place < paths.count && paths[place].utf8.elementsEqual(part)
        }
    }
}
