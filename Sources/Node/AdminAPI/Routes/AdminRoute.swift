import AWSWire
import NodeSettings
import NodeSupport
import SansIO

/// What the gate needs to know of a route.
package protocol AnyAdminRoute: Sendable {
    /// The method and the path. Capitals at the end of the path stand for its variable part.
    var name: String { get }
    var method: String { get }
    /// The fixed part of the path.
    var stem: String { get }
    /// Nil if the route needs no credentials.
    var role: AdminRole? { get }
    /// What the route does, for the OpenAPI document.
    var summary: String { get }
    var input: any AdminInput.Type { get }
    var output: any AdminOutput.Type { get }
    func role(for request: HTTPRequest) -> AdminRole?
}

/// The declaration of a route of the admin API.
package struct AdminRoute<Input: AdminInput, Output: AdminOutput>: AnyAdminRoute {
    enum Effect { case none, change, readsEvents }

    /// What the audit log records of a request. The parameters of a record are the decoded input.
    struct Audit: Sendable {
        /// The input is nil if it is malformed.
        var effect: @Sendable (Input?) -> Effect = { _ in .change }
        /// Removes secrets, and what only pages.
        var hide: @Sendable (inout Input) -> Void = { _ in }
        /// Whether a response says that nothing has changed.
        var isIdle: @Sendable (Output) -> Bool = { _ in false }

        static var never: Self { Self(effect: { _ in .none }) }
        static var change: Self { Self() }
    }

    package let name: String
    package let method: String
    package let stem: String
    package let role: AdminRole?
    package let summary: String
    package var input: any AdminInput.Type { Input.self }
    package var output: any AdminOutput.Type { Output.self }
    let audit: Audit
    private let viewerMay: (@Sendable (Input) -> Bool)?

    /// `viewerMay` opens some requests of an operator's route to viewers.
    init(
        _ name: String,
        _ role: AdminRole?,
        audit: Audit,
        summary: String,
        viewerMay: (@Sendable (Input) -> Bool)? = nil
    ) {
        self.summary = summary
        (self.name, self.role, self.audit, self.viewerMay) = (name, role, audit, viewerMay)
        method = String(name.prefix { $0 != " " })
        stem = String(name.drop { $0 != "/" }.prefix { !$0.isUppercase })
    }

    func decode(_ request: HTTPRequest) throws -> Input {
        try Input(request, rest: String(request.path.dropFirst(stem.count)))
    }

    package func role(for request: HTTPRequest) -> AdminRole? {
        guard let viewerMay, let input = try? decode(request), viewerMay(input) else { return role }
        return .viewer
    }
}

extension AdminRoutes {
    package static let shared: AdminRoutes = AdminRoutes()
    static let all: [any AnyAdminRoute] = Mirror(reflecting: shared).children.compactMap {
        $0.value as? any AnyAdminRoute
    }

    /// HEAD counts as GET.
    package static func route(of request: HTTPRequest) -> (any AnyAdminRoute)? {
        let (method, path) = (request.method == "HEAD" ? "GET" : request.method, request.path)
        return all.first { $0.method == method && ($0.stem.hasSuffix("/") ? path.hasPrefix($0.stem) : path == $0.stem) }
    }

    /// Whatever is not declared requires an operator.
    static func role(for request: HTTPRequest) -> AdminRole? {
        guard let route = route(of: request) else { return .operator }
        return route.role(for: request)
    }
}
