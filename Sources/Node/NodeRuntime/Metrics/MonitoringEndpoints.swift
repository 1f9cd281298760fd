import SansIO

/// Answers only the questions that change nothing and show no events, so that more than the operators may reach the listener.
final class MonitoringEndpoints: HTTPRequestHandler {
    private static let paths: Set<Substring> = ["/livez", "/readyz", "/metrics"]

    private let admin: any HTTPRequestHandler

    /// - Parameter admin: has the answers.
    init(_ admin: any HTTPRequestHandler) { self.admin = admin }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        let path = request.target.prefix { $0 != "?" }
        guard ["GET", "HEAD"].contains(request.method), Self.paths.contains(path) else {
            return reply.send(AdminResponse.text(404, "There is nothing here but /livez, /readyz and /metrics.\n"))
        }
        admin.handle(request, reply)
    }
}
