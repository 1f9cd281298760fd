import NodeSupport
import SansIO

/// The admin endpoints of a superseded node.
package final class SupersededEndpoints: HTTPRequestHandler {
    private let routes: AdminDispatcher = AdminDispatcher()
    private let refusal: HTTPResponse

    package init(_ record: Superseded, node: String) {
        refusal = AdminRefusal("\(record.details). \(Superseded.remedy)", status: 409).response
        routes.serve(\.livez) { $1.send(AdminResponse.text(200, "ok\n")) }
        routes.serve(\.readyz) { $1.send(AdminResponse.text(503, "superseded\n")) }
        routes.serve(\.metrics) { _, reply in
            var page = MetricsPage()
            page.single("busbar_superseded", 1)
            page.add(ProcessFigures.current())
            reply.send(page.response)
        }
        routes.serve(\.doctor) { _, reply in
            let finding = Finding(.error, "superseded", node, record.details, remedy: Superseded.remedy)
            reply.send(Diagnosis(nodes: [node], findings: [finding]))
        }
    }

    package func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        _ = routes.answer(request, reply, otherwise: refusal)
    }
}
