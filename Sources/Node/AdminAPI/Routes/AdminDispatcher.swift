import AWSWire
import NodeSettings
import NodeSupport
import SansIO

/// Decodes, runs and audits the admin requests that ``AdminGate`` has admitted. Belongs to the shard.
package final class AdminDispatcher {
    /// Nil while the node writes no audit log.
    package var audit: () -> OperatorChanges? = { nil }
    private var handlers: [String: (HTTPRequest, any HTTPReply) -> Bool] = [:]
    private var refusals: [String: AdminRefusal] = [:]

    package init() {}

    /// Sets the handler of a route. It may throw an ``AdminRefusal``; other errors get status 409.
    ///
    /// `applies` chooses the requests that are answered here. Its input is nil for a malformed one.
    package func serve<Input, Output>(
        _ key: KeyPath<AdminRoutes, AdminRoute<Input, Output>>,
        if applies: @escaping (Input?) -> Bool = { _ in true },
        _ handler: @escaping (Input, AdminReply<Output>) throws -> Void
    ) {
        add(AdminRoutes.shared[keyPath: key], applies, handler)
    }

    func add<Input, Output>(
        _ route: AdminRoute<Input, Output>,
        _ applies: @escaping (Input?) -> Bool,
        _ handler: @escaping (Input, AdminReply<Output>) throws -> Void
    ) {
        handlers[route.name] = { [unowned self] request, base in
            let decoded = Result { try route.decode(request) }
            let input = try? decoded.get()
            guard applies(input) else { return false }
            let changes = audit()
            let record = changes?.makeRecord(of: request, input, route.audit)
            let reply = AdminReply<Output>(to: request) { response, output in
                guard let changes, let record, record.isReadOnly || output.map(route.audit.isIdle) != true else {
                    return base.send(response)
                }
                changes.keep(record, thenSend: response, to: base)
            }
            do { try handler(decoded.get(), reply) } catch { reply.refuse(error) }
            return true
        }
    }

    /// Sets the error for requests at or below the path of a route that no handler answers.
    func refuse<Input, Output>(below key: KeyPath<AdminRoutes, AdminRoute<Input, Output>>, _ text: String, status: Int)
    {
        let stem = AdminRoutes.shared[keyPath: key].stem
        refusals[stem.hasSuffix("/") ? stem : stem + "/"] = AdminRefusal(text, status: status)
    }

    /// False if nothing here answers the request, and `otherwise` is nil.
    package func answer(_ request: HTTPRequest, _ reply: any HTTPReply, otherwise: HTTPResponse? = nil) -> Bool {
        if let route = AdminRoutes.route(of: request), handlers[route.name]?(request, reply) == true { return true }
        let refusal = refusals.first { "\(request.path)/".hasPrefix($0.key) }
        guard let response = refusal?.value.response ?? otherwise else { return false }
        if let changes = audit(), !["GET", "HEAD"].contains(request.method) {
            changes.keep(changes.makeRecord(of: request), thenSend: response, to: reply)
        } else {
            reply.send(response)
        }
        return true
    }
}

/// Sends the response of a handler, once, and after its audit record.
package final class AdminReply<Output: AdminOutput> {
    /// The request with an empty object as its body, which a standby can pass to the leader.
    package private(set) var head: HTTPRequest
    private var finish: ((HTTPResponse, Output?) -> Void)?

    fileprivate init(to request: HTTPRequest, finish: @escaping (HTTPResponse, Output?) -> Void) {
        head = request
        head.body = Array("{}".utf8)
        self.finish = finish
    }

    /// The admin user; nil without authentication.
    package var user: String? { head.header(AdminGate.userHeader) }

    /// The user, as the history of changes names it.
    package var author: String { user.map { "user \($0)" } ?? "an unauthenticated operator" }

    package func send(_ output: Output) { finish.take()?(output.response, output) }

    /// Makes and encodes a large response beside the shard.
    package func send(on side: SideWork, _ make: @escaping @Sendable () -> Output) {
        side.run({ make().response }, then: relay)
    }

    package func relay(_ response: HTTPResponse) { finish.take()?(response, nil) }
    package func refuse(_ text: String, status: Int = 400) { refuse(AdminRefusal(text, status: status)) }
    /// Sends the outcome of an operation.
    package func conclude(_ result: Result<Output, some Error>) {
        do { send(try result.get()) } catch { refuse(error) }
    }

    package func refuse(_ error: any Error) {
        if let refusal = error as? TrustRefusal { return refuse(refusal.text, status: refusal.status) }
        relay((error as? AdminRefusal ?? AdminRefusal("\(error)", status: 409)).response)
    }
}
