import SansIO

/// The API listeners of a cell's members, which the leader tells authenticated workers in a header field.
public struct MemberHints: Equatable, Sendable {
    /// The cell, as `authority/name`.
    public let cell: String
    private let urls: [String]

    /// The leader responds to a GET of this path with status 204, if nothing or its own cell follows the path.
    public static let pingPath: String = "/busbar/ping/"
    private static let fieldName: String = "busbar-members"
    private static let maximumURLs: Int = 32

    /// Creates hints with the first 32 URLs.
    public init(cell: String, urls: [String]) {
        (self.cell, self.urls) = (cell, Array(urls.prefix(Self.maximumURLs)))
    }

    /// Reads the header fields of a response; nil if they have no valid hints.
    public init?(_ fields: [HTTPField]) {
        guard let value = fields.first(where: { $0.name == Self.fieldName })?.value,
            value.utf8.allSatisfy({ (0x20..<0x7F).contains($0) })
        else { return nil }
        let words = value.split(separator: " ").map(String.init)
        guard let cell = words.first else { return nil }
        self.init(cell: cell, urls: Array(words.dropFirst()))
    }

    /// The header field.
    public var field: HTTPField { HTTPField(Self.fieldName, ([cell] + urls).joined(separator: " ")) }

    /// The listeners with a scheme.
    public func endpoints(for scheme: HTTPClientRequest.Scheme) -> [NodeEndpoint] {
        urls.compactMap { HTTPClientRequest(method: "GET", url: $0) }.filter { $0.scheme == scheme }
            .map { NodeEndpoint(host: $0.host, port: $0.port) }
    }
}
