import AdminAPI
import Assembly
import Functions
import Gateway
import NodeSettings
import NodeSupport
import SansIO
import WorkerProtocol

extension AdminGate {
    /// The handler of the admin listener. `audit` returns nil while the node writes no audit log.
    package func protect(_ handler: any HTTPRequestHandler, audit: @escaping () -> OperatorChanges?)
        -> any HTTPRequestHandler
    {
        GatedHandler(handler) { [self] in admit($0, $1, audit: audit()) }
    }

    /// Lets workers know while the admin listener needs no credentials. A development node has no such listener.
    func informWorkers(of core: NodeCore) {
        guard core.configuration.admin != nil else { return }
        core.parts.functions.workers.machineWithOpenAdmin = { [self] in requiresCredentials ? nil : HostCheck.machine }
    }

    /// The handler of the monitoring listener, which needs no credentials. On loopback, it refuses web pages too.
    func protect(monitoring handler: any HTTPRequestHandler, host: String) -> any HTTPRequestHandler {
        guard HostCheck.isLoopback(host) else { return handler }
        return GatedHandler(handler) { [self] request, reply in
            guard let refusal = foreignRefusal(of: request, listener: host) else { return request }
            reply.send(refusal.response)
            return nil
        }
    }

    /// Serves the admin API on the API listener of a development node. Returns false for requests of the AWS API, which may have
    /// any `Host`. Deployed code needs this listener too, and gets only the AWS API without a token.
    func fallback(to admin: AdminEndpoints) -> (HTTPRequest, any HTTPReply) -> Bool {
        { [self] request, reply in
            guard !(reply.carrier is GatewayClient) else { return false }
            guard requiresCredentials || !request.connection.remoteAddress.hasSuffix(DeployedCode.sourceAddress) else {
                guard AdminRoutes.route(of: request) != nil else { return false }
                reply.send(AdminRefusal("deployed code cannot use the admin API", status: 403).response)
                return true
            }
            // Presigned URLs and AssumeRoleWithWebIdentity come here too, and have no admin token.
            guard AdminRoutes.route(of: request) != nil || !requiresCredentials && foreignRefusal(of: request) == nil
            else { return false }
            guard let admitted = admit(request, reply, audit: admin.changes) else { return true }
            return admin.routes.answer(admitted, reply)
        }
    }
}

/// Passes on the requests that a check admits. The check responds to the others.
private final class GatedHandler: HTTPRequestHandler {
    private let next: any HTTPRequestHandler
    private let admit: (HTTPRequest, any HTTPReply) -> HTTPRequest?

    init(_ next: any HTTPRequestHandler, admit: @escaping (HTTPRequest, any HTTPReply) -> HTTPRequest?) {
        self.next = next
        self.admit = admit
    }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if let admitted = admit(request, reply) { next.handle(admitted, reply) }
    }
}
