import AWSWire
import EventModel
import SansIO

@testable import AdminAPI
@testable import NodeSupport

/// Keeps the records of an audit trail.
final class KeptRecords: AuditLog {
    var records: [JSONObject] = []

    func write(_ line: [UInt8], completion: (() -> Void)?) {
        records.append((try? JSONValue(parsing: line))?.object ?? [:])
        completion?()
    }
}

extension AdminDispatcher {
    /// Answers every declared route with a body.
    func serveAll(with body: String = "{}") {
        for route in AdminRoutes.all { (route as? any StubbedRoute)?.serve(self, with: body) }
    }
}

private protocol StubbedRoute {
    func serve(_ routes: AdminDispatcher, with body: String)
}

extension AdminRoute: StubbedRoute {
    fileprivate func serve(_ routes: AdminDispatcher, with body: String) {
        let response = HTTPResponse(status: 200, body: Array(body.utf8))
        routes.add(self, { _ in true }) { _, reply in
            if let output = try? Output(response: response) { reply.send(output) } else { reply.relay(response) }
        }
    }
}
